# Prometheus alert rules for xcron. Prometheus scrapes every node's monitor_port under the job name "xcron".
# Counters such as xcron_runs_total are the same on every node, so use max and not sum.
# A node leaves them out while it is behind, so a restart or a new disk adds nothing to an increase.
# A node that is cut off has stale figures, so rules about runs leave it out.
# Several clusters can share the job. xcron_cluster_member tells them apart, so that a healthy one hides no other.
groups:
  - name: xcron
    rules:
      - alert: XcronClusterDown
        expr: >-
          absent(up{job="xcron"} == 1)
          or (max by (job, cluster_id) (max_over_time(xcron_cluster_member{job="xcron"}[7d]) and on (job, instance) up == 0)
            unless on (job, cluster_id) xcron_cluster_member) and on (job) up == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node answers. Nothing is accepted and nothing is sent."
      - alert: XcronNodeWithoutCluster
        expr: up{job="xcron"} == 1 unless on (job, instance) xcron_raft_has_leader
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} runs, but has neither formed nor joined a cluster. Its /readyz says what it waits for."
      - alert: XcronProblems
        expr: max by (job) (xcron_problems{job="xcron"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "xcron has problems. xcron status names them."
      - alert: XcronNodeDown
        expr: up{job="xcron"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer. The other nodes do its work while a majority is up."
      - alert: XcronNoLeader
        expr: >-
          max by (job, cluster_id) (
            (xcron_raft_has_leader{job="xcron"} * on (job, instance) xcron_up_to_date or on (job, instance) xcron_raft_has_leader{job="xcron"})
            * on (job, instance) group_left (cluster_id) (xcron_cluster_member or on (job, instance) xcron_raft_has_leader ^ 0)
          ) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No node follows a leader. Nothing is accepted and nothing new is sent until a majority is up."
      - alert: XcronRunsLate
        expr: max by (job) (xcron_run_oldest_overdue_seconds{job="xcron"} unless on (instance) (xcron_raft_has_leader{job="xcron"} == 0 or xcron_up_to_date{job="xcron"} == 0)) > 60
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A run has been due for {{ $value | humanizeDuration }} and has not been sent."
      - alert: XcronRunsOutstanding
        expr: max by (job) (xcron_runs_outstanding{job="xcron"} unless on (instance) (xcron_raft_has_leader{job="xcron"} == 0 or xcron_up_to_date{job="xcron"} == 0)) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | printf \"%.0f\" }} runs are outstanding. xcron runs --status outstanding says why."
      - alert: XcronRunsRetrying
        expr: max by (job) (xcron_runs_retrying{job="xcron"} unless on (instance) (xcron_raft_has_leader{job="xcron"} == 0 or xcron_up_to_date{job="xcron"} == 0)) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | printf \"%.0f\" }} runs are late because their service fails. xcron status names the service."
      - alert: XcronRunsFailed
        expr: max by (job) (increase(xcron_runs_total{job="xcron", status="failed"}[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | printf \"%.0f\" }} runs failed in the last 10 minutes. The console's page Failures has the reasons."
      - alert: XcronDiskNearlyFull
        expr: xcron_machine_disk_free_bytes{job="xcron"} / xcron_machine_disk_total_bytes{job="xcron"} < 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its disk left. New tasks are refused when it is full."
      - alert: XcronDiskSlow
        expr: histogram_quantile(0.5, rate(xcron_raft_fsync_duration_seconds_bucket{job="xcron"}[5m])) > 0.2
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} needs {{ $value | humanizeDuration }} to flush its log. Every create and every run waits for it."
      - alert: XcronTaskMemoryNearlyFull
        expr: max by (job) (xcron_task_memory_used_bytes{job="xcron"} / xcron_task_memory_limit_bytes{job="xcron"}) > 0.8
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Tasks take {{ $value | humanizePercentage }} of the memory they may take. At 100% new tasks are refused."
      - alert: XcronBackupFailing
        expr: xcron_backup_failures{job="xcron"} >= 2
        labels: {severity: warning}
        annotations:
          summary: "The last {{ $value }} backups of {{ $labels.instance }} have failed. xcron status says why."
      - alert: XcronCertificateExpires
        # The last 14 days. For a certificate with a short life: its last quarter, but at least three days.
        expr: >-
          xcron_certificate_expiry_seconds{job="xcron"} < 14 * 86400
          unless xcron_certificate_expiry_seconds > clamp_min(xcron_certificate_lifetime_seconds / 4, 3 * 86400)
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.file }} on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."
      - alert: XcronReloadFailed
        expr: xcron_config_last_reload_successful{job="xcron"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has refused its changed configuration file, and keeps its old keys. Its log says why."
