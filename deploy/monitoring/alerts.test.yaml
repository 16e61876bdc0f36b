# promtool test rules alerts.test.yaml
rule_files: [alerts.yaml]
evaluation_interval: 30s
tests:
  - interval: 30s
    input_series:
      - {series: 'up{job="xcron", instance="a:9910"}', values: '0x20'}
      - {series: 'up{job="xcron", instance="b:9910"}', values: '1x20'}
      - {series: 'xcron_raft_has_leader{job="xcron", instance="b:9910"}', values: '1x20'}
      - {series: 'xcron_problems{job="xcron", instance="b:9910"}', values: '3x20'}
      - {series: 'xcron_run_oldest_overdue_seconds{job="xcron", instance="b:9910"}', values: '90x20'}
      - {series: 'xcron_runs_total{job="xcron", status="failed", instance="b:9910"}', values: '0 0 3x20'}
      - {series: 'xcron_runs_outstanding{job="xcron", instance="b:9910"}', values: '2x20'}
      - {series: 'xcron_machine_disk_free_bytes{job="xcron", instance="b:9910"}', values: '5x20'}
      - {series: 'xcron_machine_disk_total_bytes{job="xcron", instance="b:9910"}', values: '100x20'}
      - {series: 'xcron_raft_fsync_duration_seconds_bucket{job="xcron", instance="b:9910", le="0.1"}', values: '0x20'}
      - {series: 'xcron_raft_fsync_duration_seconds_bucket{job="xcron", instance="b:9910", le="1"}', values: '0+30x20'}
      - {series: 'xcron_raft_fsync_duration_seconds_bucket{job="xcron", instance="b:9910", le="+Inf"}', values: '0+30x20'}
      - {series: 'xcron_runs_retrying{job="xcron", instance="b:9910"}', values: '40x20'}
      - {series: 'xcron_task_memory_used_bytes{job="xcron", instance="b:9910"}', values: '90x20'}
      - {series: 'xcron_task_memory_limit_bytes{job="xcron", instance="b:9910"}', values: '100x20'}
      - {series: 'xcron_certificate_expiry_seconds{job="xcron", instance="b:9910", file="http_cert"}', values: '86400x20'}
      - {series: 'xcron_config_last_reload_successful{job="xcron", instance="b:9910"}', values: '0x20'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="XcronNodeDown"}', value: 1}
          - {labels: '{alertname="XcronProblems"}', value: 1}
          - {labels: '{alertname="XcronRunsLate"}', value: 1}
          - {labels: '{alertname="XcronRunsOutstanding"}', value: 1}
          - {labels: '{alertname="XcronRunsRetrying"}', value: 1}
          - {labels: '{alertname="XcronRunsFailed"}', value: 1}
          - {labels: '{alertname="XcronDiskNearlyFull"}', value: 1}
          - {labels: '{alertname="XcronDiskSlow"}', value: 1}
          - {labels: '{alertname="XcronTaskMemoryNearlyFull"}', value: 1}
          - {labels: '{alertname="XcronCertificateExpires"}', value: 1}
          - {labels: '{alertname="XcronReloadFailed"}', value: 1}
  - interval: 30s
    input_series:
      - {series: 'up{job="xcron", instance="b:9910"}', values: '1x20'}
      - {series: 'xcron_raft_has_leader{job="xcron", instance="a:9910"}', values: '0x20'}
      - {series: 'xcron_raft_has_leader{job="xcron", instance="b:9910"}', values: '1x20'}
      - {series: 'xcron_run_oldest_overdue_seconds{job="xcron", instance="b:9910"}', values: '1x20'}
      - {series: 'xcron_runs_total{job="xcron", status="failed", instance="b:9910"}', values: '7x20'}
      - {series: 'xcron_config_last_reload_successful{job="xcron", instance="b:9910"}', values: '1x20'}
      - {series: 'xcron_certificate_expiry_seconds{job="xcron", instance="b:9910", file="tls.peer_cert"}', values: '864000x20'}
      - {series: 'xcron_certificate_lifetime_seconds{job="xcron", instance="b:9910", file="tls.peer_cert"}', values: '2592000x20'}
      - {series: 'xcron_runs_outstanding{job="xcron", instance="b:9910"}', values: '0x20'}
      - {series: 'xcron_machine_disk_free_bytes{job="xcron", instance="b:9910"}', values: '50x20'}
      - {series: 'xcron_machine_disk_total_bytes{job="xcron", instance="b:9910"}', values: '100x20'}
    promql_expr_test:
      - expr: ALERTS
        eval_time: 8m
        exp_samples: []
  - name: all nodes are dead
    interval: 30s
    input_series:
      - {series: 'up{job="xcron", instance="a:9910"}', values: '0x20'}
      - {series: 'up{job="xcron", instance="b:9910"}', values: '0x20'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", severity="critical"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="XcronClusterDown"}', value: 1}
  - name: all targets are gone
    interval: 30s
    input_series: []
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", severity="critical"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="XcronClusterDown"}', value: 1}
  - name: no leader
    interval: 30s
    input_series:
      - {series: 'up{job="xcron", instance="a:9910"}', values: '1x20'}
      - {series: 'xcron_raft_has_leader{job="xcron", instance="a:9910"}', values: '0x20'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", severity="critical"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="XcronNoLeader"}', value: 1}
  - name: a leader that cannot commit
    interval: 30s
    input_series:
      - {series: 'up{job="xcron", instance="a:9910"}', values: '1x20'}
      - {series: 'xcron_raft_has_leader{job="xcron", instance="a:9910"}', values: '1x20'}
      - {series: 'xcron_up_to_date{job="xcron", instance="a:9910"}', values: '0x20'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", severity="critical"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="XcronNoLeader"}', value: 1}
  - name: one follower is cut off, and the disk of another hangs
    interval: 30s
    input_series:
      - {series: 'up{job="xcron", instance="a:9910"}', values: '1x20'}
      - {series: 'xcron_raft_has_leader{job="xcron", instance="a:9910"}', values: '1x20'}
      - {series: 'xcron_up_to_date{job="xcron", instance="a:9910"}', values: '1x20'}
      - {series: 'xcron_run_oldest_overdue_seconds{job="xcron", instance="a:9910"}', values: '0x20'}
      - {series: 'xcron_raft_has_leader{job="xcron", instance="b:9910"}', values: '0x20'}
      - {series: 'xcron_run_oldest_overdue_seconds{job="xcron", instance="b:9910"}', values: '90x20'}
      - {series: 'xcron_raft_has_leader{job="xcron", instance="c:9910"}', values: '1x20'}
      - {series: 'xcron_up_to_date{job="xcron", instance="c:9910"}', values: '0x20'}
      - {series: 'xcron_run_oldest_overdue_seconds{job="xcron", instance="c:9910"}', values: '90x20'}
      - {series: 'xcron_runs_outstanding{job="xcron", instance="c:9910"}', values: '1x20'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", severity="critical"})
        eval_time: 8m
        exp_samples: []
  - name: one backup fails once, and those of another node keep failing
    interval: 30s
    input_series:
      - {series: 'xcron_backup_failures{job="xcron", instance="a:9910"}', values: '0 1x20'}
      - {series: 'xcron_backup_failures{job="xcron", instance="b:9910"}', values: '0 1 2x20'}
    alert_rule_test:
      - alertname: XcronBackupFailing
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, job: xcron, instance: "b:9910"}
            exp_annotations: {summary: "The last 2 backups of b:9910 have failed. xcron status says why."}
  - name: a cluster never forms
    interval: 30s
    input_series:
      - {series: 'up{job="xcron", instance="a:9910"}', values: '1x20'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", severity="critical"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="XcronNodeWithoutCluster"}', value: 1}
  - name: a node takes a minute to join
    interval: 30s
    input_series:
      - {series: 'up{job="xcron", instance="a:9910"}', values: '1x20'}
      - {series: 'xcron_raft_has_leader{job="xcron", instance="a:9910"}', values: '1x20'}
      - {series: 'xcron_up_to_date{job="xcron", instance="a:9910"}', values: '1x20'}
      - {series: 'xcron_cluster_member{job="xcron", instance="a:9910", cluster_id="one"}', values: '1x20'}
      - {series: 'up{job="xcron", instance="b:9910"}', values: '1x20'}
      - {series: 'xcron_raft_has_leader{job="xcron", instance="b:9910"}', values: '_ _ 1x18'}
      - {series: 'xcron_up_to_date{job="xcron", instance="b:9910"}', values: '_ _ 1x18'}
      - {series: 'xcron_cluster_member{job="xcron", instance="b:9910", cluster_id="one"}', values: '_ _ 1x18'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", severity="critical"})
        eval_time: 8m
        exp_samples: []
  - name: a healthy cluster beside one without a leader
    interval: 30s
    input_series:
      - {series: 'up{job="xcron", instance="a:9910"}', values: '1x20'}
      - {series: 'xcron_raft_has_leader{job="xcron", instance="a:9910"}', values: '1x20'}
      - {series: 'xcron_up_to_date{job="xcron", instance="a:9910"}', values: '1x20'}
      - {series: 'xcron_cluster_member{job="xcron", instance="a:9910", cluster_id="one"}', values: '1x20'}
      - {series: 'up{job="xcron", instance="b:9910"}', values: '1x20'}
      - {series: 'xcron_raft_has_leader{job="xcron", instance="b:9910"}', values: '0x20'}
      - {series: 'xcron_up_to_date{job="xcron", instance="b:9910"}', values: '0x20'}
      - {series: 'xcron_cluster_member{job="xcron", instance="b:9910", cluster_id="two"}', values: '1x20'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", severity="critical"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="XcronNoLeader"}', value: 1}
  - name: a healthy cluster beside one that is down
    interval: 30s
    input_series:
      - {series: 'up{job="xcron", instance="a:9910"}', values: '1x20'}
      - {series: 'xcron_raft_has_leader{job="xcron", instance="a:9910"}', values: '1x20'}
      - {series: 'xcron_up_to_date{job="xcron", instance="a:9910"}', values: '1x20'}
      - {series: 'xcron_cluster_member{job="xcron", instance="a:9910", cluster_id="one"}', values: '1x20'}
      - {series: 'up{job="xcron", instance="b:9910"}', values: '1 1 0x18'}
      - {series: 'xcron_raft_has_leader{job="xcron", instance="b:9910"}', values: '1 1 stale'}
      - {series: 'xcron_up_to_date{job="xcron", instance="b:9910"}', values: '1 1 stale'}
      - {series: 'xcron_cluster_member{job="xcron", instance="b:9910", cluster_id="two"}', values: '1 1 stale'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", severity="critical"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="XcronClusterDown"}', value: 1}
  - name: one node of a cluster is down
    interval: 30s
    input_series:
      - {series: 'up{job="xcron", instance="a:9910"}', values: '1x20'}
      - {series: 'xcron_raft_has_leader{job="xcron", instance="a:9910"}', values: '1x20'}
      - {series: 'xcron_up_to_date{job="xcron", instance="a:9910"}', values: '1x20'}
      - {series: 'xcron_cluster_member{job="xcron", instance="a:9910", cluster_id="one"}', values: '1x20'}
      - {series: 'up{job="xcron", instance="b:9910"}', values: '1 1 0x18'}
      - {series: 'xcron_raft_has_leader{job="xcron", instance="b:9910"}', values: '1 1 stale'}
      - {series: 'xcron_up_to_date{job="xcron", instance="b:9910"}', values: '1 1 stale'}
      - {series: 'xcron_cluster_member{job="xcron", instance="b:9910", cluster_id="one"}', values: '1 1 stale'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", severity="critical"})
        eval_time: 8m
        exp_samples: []
  - name: a cluster is shut down and no longer scraped
    interval: 30s
    input_series:
      - {series: 'up{job="xcron", instance="a:9910"}', values: '1x20'}
      - {series: 'xcron_raft_has_leader{job="xcron", instance="a:9910"}', values: '1x20'}
      - {series: 'xcron_up_to_date{job="xcron", instance="a:9910"}', values: '1x20'}
      - {series: 'xcron_cluster_member{job="xcron", instance="a:9910", cluster_id="one"}', values: '1x20'}
      - {series: 'up{job="xcron", instance="b:9910"}', values: '1 1 stale'}
      - {series: 'xcron_raft_has_leader{job="xcron", instance="b:9910"}', values: '1 1 stale'}
      - {series: 'xcron_up_to_date{job="xcron", instance="b:9910"}', values: '1 1 stale'}
      - {series: 'xcron_cluster_member{job="xcron", instance="b:9910", cluster_id="two"}', values: '1 1 stale'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", severity="critical"})
        eval_time: 8m
        exp_samples: []
