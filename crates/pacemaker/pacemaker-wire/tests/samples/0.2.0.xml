<!-- Elements that release 0.2.0 sent in a lab of three nodes and a remote node, taken from a recording, without their children. -->
<samples>
  <attrd_peer_sync t='attrd' task='sync-response' attr_version='4' relevo_own='complete'/>
  <stonith_command t='stonith-ng' st_op='poke' st_callid='0' st_callopt='0' relevo-age='0'/>
  <create_request_adv origin='create_dc_message' t='crmd' version='3.16.1' subt='request' reference='join_offer-dc-1798577832-3' crm_task='join_offer' crm_sys_to='crmd' crm_sys_from='dc' crm_host_to='nodo1' join_id='1' dc-leaving='false' crm_feature_set='3.16.1' relevo_feature_set='3.16.1' relevo_standing='known=0 term=0 promised=0 minor=0 made=0.0' relevo_account=''/>
  <cib_command t='cib' cib_op='noop' src='nodo2' relevo_kept='4 4 0 7'/>
  <create_request_adv origin='share_account' t='crmd' version='3.16.1' subt='request' reference='noop-crmd-1798577852-38' crm_task='noop' crm_sys_to='crmd' crm_sys_from='crmd' relevo_account='nodo1=joined nodo2=joined nodo3=joined remote1=joined'/>
  <cib_command t='cib' cib_op='cib_sync' cib_clientid='80044f56-ebf5-4a74-8c7f-96f061a64c49' cib_callid='2' cib_host='nodo2' src='nodo2' relevo_takers='1 2 3'/>
  <copy t='cib' cib_op='cib_replace' cib_callopt='0' cib_callid='2' cib_clientid='80044f56-ebf5-4a74-8c7f-96f061a64c49' cib_clientname='crmd' cib_user='hacluster' src='nodo2' cib_isreplyto='nodo2' original_cib_op='cib_sync' cib_update='true' crm_feature_set='3.16.1' digest='4f2e43ed3199adabdf53445909888454' relevo_standing='known=1 term=2 promised=2 minor=0 made=0.7'/>
  <cib_command t='cib' cib_op='noop' src='nodo2' relevo_term='minor' relevo_nodes='3'/>
  <cib_command __name__='cib_command' t='cib' cib_async_id='1834e8ec-da5a-4add-8939-8f485ed17c2b-000000000009' cib_op='cib_apply_diff' cib_callid='3' cib_callopt='4096' cib_user='root' cib_clientid='1834e8ec-da5a-4add-8939-8f485ed17c2b-000000000009' cib_clientname='pcs' src='nodo1' cib_delegated_from='nodo1' relevo_hold='1' relevo_quorate='1'/>
  <attrd_peer_sync t='attrd' task='sync-response' attr_version='4' relevo_refresh='1'/>
  <lrmd_reply lrmd_rc='0' lrmd_callid='11' lrmd_op='register' lrmd_protocol_version='1.1' lrmd_clientid='4beb4520-57e4-4495-b1fe-3e7fc7f1eee8-2' uptime='30' relevo_first='false' relevo_sbd='false' lrmd_remote_msg_id='1' lrmd_remote_msg_type='reply'/>
  <lrmd_reply lrmd_rc='0' lrmd_callid='12' relevo_watched='false' lrmd_remote_msg_id='2' lrmd_remote_msg_type='reply'/>
  <lrmd_notify lrmd_op='lrmd_rsc_poke' lrmd_rc='0' lrmd_callid='13' relevo_sbd='false' lrmd_remote_msg_id='0' lrmd_remote_msg_type='notify'/>
  <cib_command t='cib' cib_op='noop' src='nodo3' relevo_saved_status='1 2 3'/>
  <attrd_peer_sync t='attrd' task='sync-response' attr_version='4' relevo_own='saved' relevo_set_for_others='[]'/>
  <create_request_adv origin='supervisor_restart' t='crmd' version='3.16.1' subt='request' reference='noop-crmd-1798577860-0' crm_task='noop' crm_sys_to='crmd' crm_sys_from='crmd' relevo_supervisor_restarted='true'/>
  <stonith_command t='stonith-ng' st_op='st_fence' st_callid='1' st_callopt='2' st_remote_op='269f2b9c-a962-44f3-b917-b1d8105af75f' st_target='nodo3' st_device_action='reboot' st_origin='nodo2' st_clientid='80044f56-ebf5-4a74-8c7f-96f061a64c49-000000000009' st_clientname='stonith_admin.81' st_timeout='120' relevo_client='stonith_admin' relevo_client_node='nodo2' relevo_client_user='root' st_delay='0'/>
  <create_request_adv origin='share_account' t='crmd' version='3.16.1' subt='request' reference='noop-crmd-1798577880-47' crm_task='noop' crm_sys_to='crmd' crm_sys_from='crmd' relevo_account='nodo1=stopped nodo2=joined nodo3=fenced remote1=joined'/>
  <st_execute st_remote_op='269f2b9c-a962-44f3-b917-b1d8105af75f' st_target='nodo3' st_device_action='reboot' st_origin='nodo2' st_delegate='nodo2' st_clientname='stonith_admin.81' st_date='1798577870' st_date_nsec='867755903' st_state='2' relevo-lost-since='1798577870' op-status='0' rc-code='0' st_output='Success: Rebooted&#10;' st_rc='0'/>
  <create_request_adv origin='join_query_callback' t='crmd' version='3.16.1' subt='request' reference='join_request-crmd-1798577852-2' crm_task='join_request' crm_sys_to='dc' crm_sys_from='crmd' crm_host_to='nodo2' join_id='1' crm_feature_set='3.16.1' relevo_standing='known=1 term=1 promised=1 minor=0 made=0.7' relevo_has_state='true' relevo_account='nodo1=joined? nodo2=joined? nodo3=seen?'/>
  <create_request_adv origin='do_cl_join_finalize_respond' t='crmd' version='3.16.1' subt='request' reference='join_confirm-crmd-1798577852-4' crm_task='join_confirm' crm_sys_to='dc' crm_sys_from='crmd' crm_host_to='nodo2' join_id='1' crm_feature_set='3.16.1' relevo_standing='known=1 term=1 promised=1 minor=0 made=0.7'/>
  <cib-reply t='cib' cib_op='ping' cib_callopt='0' cib_rc='0' src='nodo1' cib_isreplyto='nodo2' relevo_time_s='1798577876'/>
</samples>
