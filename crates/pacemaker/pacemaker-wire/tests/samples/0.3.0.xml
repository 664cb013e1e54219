<!-- Elements that release 0.3.0 sent in a lab of two nodes, taken from a recording, without their children. -->
<samples>
  <attrd_peer_sync t='attrd' task='sync-response' attr_version='4' relevo_own='complete'/>
  <stonith_command t='stonith-ng' st_op='poke' st_callid='0' st_callopt='0' relevo-age='0'/>
  <create_request_adv origin='join_query_callback' t='crmd' version='3.16.1' subt='request' reference='join_request-crmd-1798818576-4' crm_task='join_request' crm_sys_to='dc' crm_sys_from='crmd' crm_host_to='nodo1' join_id='1' crm_feature_set='3.16.1' relevo_standing='known=0 term=0 promised=0 minor=0 made=0.0 ancestors=' relevo_has_state='false' relevo_account='nodo1=seen? nodo2=seen?' relevo_ids='nodo1=1 nodo2=2'/>
  <create_request_adv origin='share_account' t='crmd' version='3.16.1' subt='request' reference='noop-crmd-1798818576-10' crm_task='noop' crm_sys_to='crmd' crm_sys_from='crmd' relevo_account='nodo1=joined nodo2=seen?' relevo_ids='nodo1=1 nodo2=2'/>
  <cib_command t='cib' cib_op='noop' src='nodo1' relevo_kept='0 0 0 1'/>
  <cib_command t='cib' cib_op='cib_sync' cib_clientid='45c9b2a6-48e5-4ceb-b0e3-c60d7397da77' cib_callid='1' cib_host='nodo1' src='nodo1' relevo_takers='1 2'/>
  <cib_command t='cib' cib_op='noop' src='nodo1' relevo_term='minor'/>
  <create_request_adv origin='share_account' t='crmd' version='3.16.1' subt='request' reference='noop-crmd-1798818576-11' crm_task='noop' crm_sys_to='crmd' crm_sys_from='crmd' relevo_account='nodo1=joined nodo2=joined' relevo_ids='nodo1=1 nodo2=2'/>
  <cib_command __name__='cib_command' t='cib' cib_async_id='45c9b2a6-48e5-4ceb-b0e3-c60d7397da77-000000000009' cib_op='cib_modify' cib_section='configuration' cib_callid='2' cib_callopt='4096' cib_user='root' cib_clientid='45c9b2a6-48e5-4ceb-b0e3-c60d7397da77-000000000009' cib_clientname='pcs' src='nodo1' cib_delegated_from='nodo1' relevo_hold='1' relevo_quorate='1'/>
  <cib-reply t='cib' cib_op='ping' cib_callopt='0' cib_rc='0' src='nodo2' cib_isreplyto='nodo1' relevo_time_s='1798818589'/>
  <attrd_peer_sync t='attrd' task='sync-response' attr_version='4' relevo_refresh='1'/>
  <cib_command t='cib' cib_op='noop' src='nodo2' relevo_saved_status='1 2'/>
  <create_request_adv origin='join_query_callback' t='crmd' version='3.16.1' subt='request' reference='join_request-crmd-1798818603-2' crm_task='join_request' crm_sys_to='dc' crm_sys_from='crmd' crm_host_to='nodo1' join_id='1' crm_feature_set='3.16.1' relevo_standing='known=0 term=0 promised=0 minor=0 made=0.0 ancestors=' relevo_has_state='true' relevo_account='nodo1=joined nodo2=seen?' relevo_ids='nodo1=1 nodo2=2'/>
  <attrd_peer_sync t='attrd' task='sync-response' attr_version='4' relevo_own='saved' relevo_set_for_others='[]'/>
  <stonith_command t='stonith-ng' st_op='st_query' st_callid='1' st_callopt='2' st_remote_op='ff112019-2354-489d-839c-365dd3794723' st_target='nodo2' st_device_action='reboot' st_origin='nodo1' st_clientid='45c9b2a6-48e5-4ceb-b0e3-c60d7397da77-000000000054' st_clientname='stonith_admin.475' st_timeout='120' relevo_client='stonith_admin' relevo_client_node='nodo1' relevo_client_user='root'/>
  <create_request_adv origin='share_account' t='crmd' version='3.16.1' subt='request' reference='noop-crmd-1798818648-56' crm_task='noop' crm_sys_to='crmd' crm_sys_from='crmd' relevo_account='nodo1=joined nodo2=stopped?' relevo_ids='nodo1=1 nodo2=2'/>
</samples>
