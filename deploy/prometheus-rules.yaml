# Prometheus alerting rules for Zooscope's metrics. They aggregate by job and cluster, so you can scrape several web
# processes, and several installations whose clusters have the same names. If the targets have a `cluster` label of their
# own, as is common in Kubernetes, Prometheus stores Zooscope's as `exported_cluster`, so the rules group by both.
groups:
  - name: zooscope
    rules:
      # No web process of a job can be scraped, or Prometheus has no Zooscope target at all.
      - alert: ZooscopeDown
        expr: max by (job) (up{job=~".*zooscope.*"}) == 0 or on () absent(zooscope_bridge_up)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus cannot scrape Zooscope, so the state of ZooKeeper is unknown."
      - alert: ZooscopeWebProcessDown
        expr: up{job=~".*zooscope.*"} == 0 and on (job) up == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus cannot scrape the Zooscope web process at {{ $labels.instance }}."
      - alert: ZooscopeDatabaseDown
        expr: min by (job) (zooscope_database_up) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Zooscope cannot use its database, so the dashboard and the API are unavailable. Alerts still work."
      - alert: ZooscopeBridgeDown
        expr: max by (job, cluster, exported_cluster) (zooscope_bridge_up) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The Zooscope bridge for {{ or $labels.exported_cluster $labels.cluster }} is down, so Zooscope's own alerts are not evaluated."
      - alert: ZooscopeBridgeUnreachable
        expr: >-
          max by (job, cluster, exported_cluster, instance) (zooscope_bridge_up) == 0
          and on (job, cluster, exported_cluster) zooscope_bridge_up == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The Zooscope web process at {{ $labels.instance }} cannot reach the bridge for {{ or $labels.exported_cluster $labels.cluster }}."
      - alert: ZooscopeRedundantBridgeDown
        expr: max by (job, cluster, exported_cluster, address) (zooscope_bridge_address_up) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The bridge for {{ or $labels.exported_cluster $labels.cluster }} at {{ $labels.address }} is down, which reduces redundancy."
      # In on-demand mode, a cluster without problems has this status, because its tree is not checked.
      - alert: ZooKeeperStatusUnknown
        expr: >-
          min by (job, cluster, exported_cluster) (zooscope_health{status="unknown"}) == 1
          unless on (job, cluster, exported_cluster) zooscope_cluster_state{state="on-demand"} == 1
          and max by (job, cluster, exported_cluster) (zooscope_bridge_up) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Zooscope has not been able to tell whether {{ or $labels.exported_cluster $labels.cluster }} is healthy for 5 minutes."
      - alert: ZooscopeAlertDeliveryFailing
        expr: max by (job, cluster, exported_cluster, receiver) (zooscope_receiver_up) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Zooscope cannot deliver its alerts for {{ or $labels.exported_cluster $labels.cluster }}."
      # Zooscope has already applied each check's pending period and its silences.
      # The second half keeps an alert firing while Zooscope is down or the status is unknown, because nothing shows that
      # the problem has ended. It reads the result of ZooscopeDown, so keep it below that rule in this group.
      - alert: ZooKeeperProblem
        expr: >-
          max by (job, cluster, exported_cluster, check, severity) (zooscope_problems{severity=~"warning|critical"} - zooscope_problems_inhibited) > 0
          or (
            max by (job, cluster, exported_cluster, check, severity) (ALERTS{alertname="ZooKeeperProblem"})
            unless on (job, cluster, exported_cluster) zooscope_health{status="unknown"} == 0
            unless on (job, cluster, exported_cluster) zooscope_cluster_state{state="on-demand"} == 1
            unless on (job, cluster, exported_cluster, check, severity) zooscope_problems
            and on () (ALERTS{alertname="ZooscopeDown"} or zooscope_health{status="unknown"} == 1)
          )
        annotations:
          summary: "The check {{ $labels.check }} reports a problem on {{ or $labels.exported_cluster $labels.cluster }}. See Zooscope's Health page."
      - alert: ZooKeeperHighLatency
        expr: max by (job, cluster, exported_cluster, server) (zooscope_server_recent_latency_seconds) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Server {{ $labels.server }} of {{ or $labels.exported_cluster $labels.cluster }} has an average latency of {{ $value | humanizeDuration }}."
  # For a daily 'zooscope backup'. Remove this group if you take no backups with Zooscope.
  - name: zooscope-backup
    rules:
      # The timestamp is 0 if no backup has ever succeeded. To notice that the metric of one of several ensembles has
      # disappeared, add an absent() for each value of the zookeeper label.
      - alert: ZooKeeperBackupStale
        expr: >-
          time() - max by (zookeeper) (zooscope_backup_last_success_timestamp_seconds) > 26 * 3600
          or absent(zooscope_backup_last_success_timestamp_seconds)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'There is no record of a backup of {{ or $labels.zookeeper "ZooKeeper" }} in the last 26 hours.'
