<!-- Elements that release 0.1.0 sent in a lab of three nodes and a remote node, taken from a recording, without their children. -->
<samples>
  <attrd_peer_sync t='attrd' task='sync-response' attr_version='4' relevo_own='complete'/>
  <stonith_command t='stonith-ng' st_op='poke' st_callid='0' st_callopt='0' relevo-age='0'/>
  <create_request_adv origin='create_dc_message' t='crmd' version='3.16.1' subt='request' reference='join_offer-dc-1798577781-10' crm_task='join_offer' crm_sys_to='crmd' crm_sys_from='dc' crm_host_to='nodo2' join_id='1' dc-leaving='false' crm_feature_set='3.16.1' relevo_feature_set='3.16.1' relevo_standing='known=1 term=1 promised=1 minor=0 made=0.7'/>
  <cib_command t='cib' cib_op='cib_sync' cib_clientid='3328b3e3-095b-4df5-ba16-527d157b3e3d' cib_callid='1' cib_host='nodo2' src='nodo2' relevo_takers='2'/>
  <cib_command t='cib' cib_op='noop' src='nodo2' relevo_kept='4 4 0 7'/>
  <copy t='cib' cib_op='cib_replace' cib_callopt='0' cib_callid='1' cib_clientid='3328b3e3-095b-4df5-ba16-527d157b3e3d' cib_clientname='crmd' cib_user='hacluster' src='nodo2' cib_isreplyto='nodo2' original_cib_op='cib_sync' cib_update='true' crm_feature_set='3.16.1' digest='4fc78859f0fa8d965717e29ef6c67868' relevo_standing='known=1 term=4 promised=4 minor=0 made=0.7'/>
  <cib_command t='cib' cib_op='noop' src='nodo2' relevo_term='minor' relevo_nodes='3'/>
  <cib_command __name__='cib_command' t='cib' cib_async_id='e51c8f69-dccc-48da-922a-9216ede79966-00000000000d' cib_op='cib_apply_diff' cib_callid='3' cib_callopt='4096' cib_user='root' cib_clientid='e51c8f69-dccc-48da-922a-9216ede79966-00000000000d' cib_clientname='pcs' src='nodo1' cib_delegated_from='nodo1' relevo_hold='1'/>
  <attrd_peer_sync t='attrd' task='sync-response' attr_version='4' relevo_refresh='1'/>
  <lrmd_reply lrmd_rc='0' lrmd_callid='11' lrmd_op='register' lrmd_protocol_version='1.1' lrmd_clientid='611cf1c4-63bc-4d96-97ea-8c5779f0f491-2' uptime='30' relevo_first='false' relevo_sbd='false' lrmd_remote_msg_id='1' lrmd_remote_msg_type='reply'/>
  <lrmd_reply lrmd_rc='0' lrmd_callid='12' relevo_watched='false' lrmd_remote_msg_id='2' lrmd_remote_msg_type='reply'/>
  <lrmd_notify lrmd_op='lrmd_rsc_poke' lrmd_rc='0' lrmd_callid='13' relevo_sbd='false' lrmd_remote_msg_id='0' lrmd_remote_msg_type='notify'/>
  <create_request_adv origin='join_query_callback' t='crmd' version='3.16.1' subt='request' reference='join_request-crmd-1798577782-2' crm_task='join_request' crm_sys_to='dc' crm_sys_from='crmd' crm_host_to='nodo1' join_id='1' crm_feature_set='3.16.1' relevo_standing='known=1 term=1 promised=1 minor=0 made=0.7' relevo_has_state='true'/>
  <create_request_adv origin='do_cl_join_finalize_respond' t='crmd' version='3.16.1' subt='request' reference='join_confirm-crmd-1798577782-4' crm_task='join_confirm' crm_sys_to='dc' crm_sys_from='crmd' crm_host_to='nodo1' join_id='1' crm_feature_set='3.16.1' relevo_standing='known=1 term=3 promised=3 minor=0 made=0.7'/>
  <cib-reply t='cib' cib_op='ping' cib_callopt='0' cib_rc='0' src='nodo2' cib_isreplyto='nodo1' relevo_time_s='1798577805'/>
  <create_request_adv origin='supervisor_restart' t='crmd' version='3.16.1' subt='request' reference='noop-crmd-1798577790-0' crm_task='noop' crm_sys_to='crmd' crm_sys_from='crmd' relevo_supervisor_restarted='true'/>
  <stonith_command t='stonith-ng' st_op='st_fence' st_callid='1' st_callopt='2' st_remote_op='2911ea96-0a71-4979-b67b-971b7686c48f' st_target='nodo3' st_device_action='reboot' st_origin='nodo2' st_clientid='3328b3e3-095b-4df5-ba16-527d157b3e3d-000000000009' st_clientname='stonith_admin.70' st_timeout='120' relevo_client='stonith_admin' relevo_client_node='nodo2' relevo_client_user='root' st_delay='0'/>
  <st_execute st_remote_op='2911ea96-0a71-4979-b67b-971b7686c48f' st_target='nodo3' st_device_action='reboot' st_origin='nodo2' st_delegate='nodo2' st_clientname='stonith_admin.70' st_date='1798577800' st_date_nsec='340668248' st_state='2' relevo-lost-since='1798577800' op-status='0' rc-code='0' st_output='Success: Rebooted&#10;' st_rc='0'/>
</samples>
