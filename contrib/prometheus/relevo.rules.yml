# Prometheus alert rules for the metrics of pcsd, scraped by a job named "cluster".
# They keep all target labels except "instance", so a label such as "cluster" keeps several clusters apart.
groups:
  - name: relevo
    rules:
      - alert: ClusterNodeNotRunning
        expr: up{job="cluster"} == 0 or min without (collector) (ha_cluster_scrape_success) == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: The cluster is not running on {{ $labels.instance }}
      - alert: ClusterNoQuorum
        expr: ha_cluster_corosync_quorate == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} is in a partition without quorum"
      - alert: ClusterNodeUnclean
        expr: max without (instance, status, type) (ha_cluster_pacemaker_nodes{status="unclean"}) == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.node }} has failed and has not been fenced"
      - alert: ClusterResourceFailed
        expr: max without (agent, clone, group, instance, managed, node, role, status) (ha_cluster_pacemaker_resources{status=~"failed|blocked"}) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Resource {{ $labels.resource }} has failed or is blocked
      - alert: ClusterResourceStopped
        expr: max without (agent, clone, group, instance, managed, node, role, status) (ha_cluster_pacemaker_resources{status="active"}) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Resource {{ $labels.resource }} is not running on any node
      - alert: ClusterResourceFailCount
        expr: max without (instance) (ha_cluster_pacemaker_fail_count) > 0
        labels: { severity: warning }
        annotations:
          summary: Resource {{ $labels.resource }} has failed on {{ $labels.node }}
      - alert: ClusterLinkDown
        expr: ha_cluster_corosync_ring_errors > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: A cluster link of {{ $labels.instance }} is down
      - alert: ClusterFencingDisabled
        expr: max without (instance) (ha_cluster_pacemaker_stonith_enabled) == 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: Fencing is disabled
      - alert: ClusterServiceDown
        expr: max without (instance, level) (relevo_service_health{level="down"}) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.resource }} is down in cluster {{ $labels.cluster_name }}"
      - alert: ClusterNotHealthy
        expr: min without (instance, level) (relevo_cluster_health{level="ok"}) == 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: Cluster {{ $labels.cluster_name }} is not healthy; relevo status says why
      - alert: ClusterNotificationFailing
        expr: max without (instance) (relevo_notification_failing) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Cluster {{ $labels.cluster_name }} cannot notify {{ $labels.target }}
