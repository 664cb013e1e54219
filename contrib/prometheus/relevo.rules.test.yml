# Run with: promtool test rules relevo.rules.test.yml
rule_files: [relevo.rules.yml]
tests:
  - name: a healthy pair raises no alert, and each failure raises one
    interval: 1m
    input_series:
      - { series: 'up{job="cluster",cluster="healthy",instance="1"}', values: 1x10 }
      - { series: 'ha_cluster_scrape_success{job="cluster",cluster="healthy",instance="1",collector="pacemaker"}', values: 1x10 }
      - { series: 'relevo_incidents_open{job="cluster",cluster="healthy",instance="1",severity="warning"}', values: 0x10 }
      - { series: 'relevo_incidents_open{job="cluster",cluster="healthy",instance="1",severity="critical"}', values: 0x10 }
      - { series: 'up{job="cluster",cluster="healthy",instance="2"}', values: 1x10 }
      - { series: 'ha_cluster_scrape_success{job="cluster",cluster="healthy",instance="2",collector="pacemaker"}', values: 1x10 }
      - { series: 'relevo_incidents_open{job="cluster",cluster="healthy",instance="2",severity="warning"}', values: 0x10 }
      - { series: 'relevo_incidents_open{job="cluster",cluster="healthy",instance="2",severity="critical"}', values: 0x10 }
      - { series: 'up{job="cluster",cluster="one-node",instance="1"}', values: 1x10 }
      - { series: 'ha_cluster_scrape_success{job="cluster",cluster="one-node",instance="1",collector="pacemaker"}', values: 1x10 }
      - { series: 'relevo_incidents_open{job="cluster",cluster="one-node",instance="1",severity="warning"}', values: 1x10 }
      - { series: 'relevo_incidents_open{job="cluster",cluster="one-node",instance="1",severity="critical"}', values: 0x10 }
      - { series: 'up{job="cluster",cluster="one-node",instance="2"}', values: 0x10 }
      - { series: 'up{job="cluster",cluster="outage",instance="1"}', values: 1x10 }
      - { series: 'ha_cluster_scrape_success{job="cluster",cluster="outage",instance="1",collector="pacemaker"}', values: 1x10 }
      - { series: 'relevo_incidents_open{job="cluster",cluster="outage",instance="1",severity="warning"}', values: 1x10 }
      - { series: 'relevo_incidents_open{job="cluster",cluster="outage",instance="1",severity="critical"}', values: 1x10 }
      - { series: 'up{job="cluster",cluster="outage",instance="2"}', values: 1x10 }
      - { series: 'ha_cluster_scrape_success{job="cluster",cluster="outage",instance="2",collector="pacemaker"}', values: 1x10 }
      - { series: 'relevo_incidents_open{job="cluster",cluster="outage",instance="2",severity="warning"}', values: 1x10 }
      - { series: 'relevo_incidents_open{job="cluster",cluster="outage",instance="2",severity="critical"}', values: 1x10 }
      - { series: 'relevo_cluster_health{job="cluster",cluster="outage",instance="1",level="degraded"}', values: 0x10 }
      - { series: 'relevo_cluster_health{job="cluster",cluster="outage",instance="1",level="down"}', values: 1x10 }
      - { series: 'relevo_incidents_open{job="cluster",cluster="split",instance="1",severity="warning"}', values: 1x10 }
      - { series: 'relevo_incidents_open{job="cluster",cluster="split",instance="1",severity="critical"}', values: 0x10 }
      - { series: 'relevo_cluster_health{job="cluster",cluster="split",instance="1",level="degraded"}', values: 1x10 }
      - { series: 'relevo_cluster_health{job="cluster",cluster="split",instance="1",level="down"}', values: 0x10 }
      - { series: 'relevo_incidents_open{job="cluster",cluster="split",instance="2",severity="warning"}', values: 0x10 }
      - { series: 'relevo_incidents_open{job="cluster",cluster="split",instance="2",severity="critical"}', values: 1x10 }
      - { series: 'relevo_cluster_health{job="cluster",cluster="split",instance="2",level="degraded"}', values: 0x10 }
      - { series: 'relevo_cluster_health{job="cluster",cluster="split",instance="2",level="down"}', values: 1x10 }
      - { series: 'relevo_incidents_open{job="cluster",cluster="bystander",instance="1",severity="critical"}', values: 1x10 }
      - { series: 'relevo_cluster_health{job="cluster",cluster="bystander",instance="1",level="down"}', values: 1x10 }
      - { series: 'relevo_incidents_open{job="cluster",cluster="bystander",instance="2",severity="warning"}', values: 1x10 }
      - { series: 'relevo_cluster_health{job="cluster",cluster="bystander",instance="2",level="degraded"}', values: 1x10 }
      - { series: 'relevo_node_isolated{job="cluster",cluster="bystander",instance="2"}', values: 1x10 }
      - { series: 'up{job="cluster",cluster="dark",instance="1"}', values: 0x10 }
      - { series: 'up{job="cluster",cluster="dark",instance="2"}', values: 0x10 }
    promql_expr_test:
      - expr: count by (alertname, cluster) (ALERTS)
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="ClusterNotHealthy",cluster="one-node"}', value: 1 }
          - { labels: '{alertname="ClusterNotHealthy",cluster="split"}', value: 1 }
          - { labels: '{alertname="ClusterServiceDown",cluster="outage"}', value: 1 }
          - { labels: '{alertname="ClusterServiceDown",cluster="bystander"}', value: 1 }
          - { labels: '{alertname="ClusterNotRunning",cluster="dark"}', value: 1 }
