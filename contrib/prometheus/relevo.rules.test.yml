# Run with: promtool test rules relevo.rules.test.yml
rule_files: [relevo.rules.yml]
tests:
  - name: a healthy cluster does not hide another one with the same resource
    interval: 1m
    input_series:
      - { series: 'ha_cluster_pacemaker_resources{cluster="a",instance="a1",resource="vip",status="active"}', values: 1x10 }
      - { series: 'ha_cluster_pacemaker_resources{cluster="b",instance="b1",resource="vip",status="active"}', values: 0x10 }
      - { series: 'relevo_service_health{cluster_name="a",instance="a1",resource="vip",level="down"}', values: 0x10 }
      - { series: 'relevo_service_health{cluster_name="b",instance="b1",resource="vip",level="down"}', values: 1x10 }
    alert_rule_test:
      - eval_time: 10m
        alertname: ClusterResourceStopped
        exp_alerts:
          - exp_labels: { cluster: b, resource: vip, severity: warning }
            exp_annotations: { summary: Resource vip is not running on any node }
      - eval_time: 10m
        alertname: ClusterServiceDown
        exp_alerts:
          - exp_labels: { cluster_name: b, resource: vip, severity: critical }
            exp_annotations: { summary: vip is down in cluster b }
