# Prometheus alert rules for the metrics of pcsd, scraped by a job named "cluster".
# They keep all target labels except "instance", so a label such as "cluster" keeps several clusters apart.
# The first two follow the cluster's incidents: one failure raises one alert, and planned work raises none.
# A node without contact may report an outage while another one serves, so they believe a node whose services work.
groups:
  - name: relevo
    rules:
      - alert: ClusterServiceDown
        expr: >-
          max without (instance, severity) (relevo_incidents_open{severity="critical"}) > 0
          unless max without (instance, level) (relevo_cluster_health{level=~"ok|degraded"} unless ignoring (level) relevo_node_isolated == 1) == 1
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: A service is down in cluster {{ $labels.cluster_name }}; relevo status says why
      - alert: ClusterNotHealthy
        expr: >-
          max without (instance, severity) (relevo_incidents_open) > 0
          unless (
            max without (instance, severity) (relevo_incidents_open{severity="critical"}) > 0
            unless max without (instance, level) (relevo_cluster_health{level=~"ok|degraded"} unless ignoring (level) relevo_node_isolated == 1) == 1
          )
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: Cluster {{ $labels.cluster_name }} has lost redundancy; relevo status says why
      # While one node answers, it reports the loss of the others.
      - alert: ClusterNotRunning
        expr: >-
          count without (instance) (up{job="cluster"})
          unless max without (instance, collector) (ha_cluster_scrape_success{collector="pacemaker"}) == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: The cluster answers on none of its nodes
      - alert: ClusterNotificationFailing
        expr: max without (instance) (relevo_notification_failing) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Cluster {{ $labels.cluster_name }} cannot notify {{ $labels.target }}
