# Prometheus alert rules for the metrics of pcsd, scraped by a job named "cluster".
groups:
  - name: relevo
    rules:
      - alert: ClusterNodeNotRunning
        expr: up{job="cluster"} == 0 or min by (job, instance) (ha_cluster_scrape_success) == 0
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
        expr: max by (node) (ha_cluster_pacemaker_nodes{status="unclean"}) == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.node }} has failed and has not been fenced"
      - alert: ClusterResourceFailed
        expr: max by (resource) (ha_cluster_pacemaker_resources{status=~"failed|blocked"}) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Resource {{ $labels.resource }} has failed or is blocked
      - alert: ClusterResourceStopped
        expr: max by (resource) (ha_cluster_pacemaker_resources{status="active"}) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Resource {{ $labels.resource }} is not running on any node
      - alert: ClusterResourceFailCount
        expr: max by (resource, node) (ha_cluster_pacemaker_fail_count) > 0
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
        expr: max by (job) (ha_cluster_pacemaker_stonith_enabled) == 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: Fencing is disabled
