# Run by `promtool test rules`: one node is well for an hour, the other one has every trouble.
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - {series: 'starling_ready{instance="good"}', values: '1x60'}
      - {series: 'starling_ready{instance="bad"}', values: '0x60'}
      - {series: 'starling_peer_connected{instance="good",peer="bad"}', values: '1x60'}
      - {series: 'starling_peer_connected{instance="bad",peer="good"}', values: '0x60'}
      - {series: 'starling_peer_connected{instance="bad",peer="third"}', values: '1x60'}
      - {series: 'starling_strong_quorum{instance="good"}', values: '1x59 0'}  # an election
      - {series: 'starling_strong_quorum{instance="bad"}', values: '0x60'}
      - {series: 'starling_peer_behind_ops{instance="good",peer="bad"}', values: '20000x60'}
      - {series: 'starling_peer_behind_ops{instance="bad",peer="good"}', values: '20000x60'}
      - {series: 'starling_disk_free_bytes{instance="good"}', values: '50x60'}
      - {series: 'starling_disk_free_bytes{instance="bad"}', values: '5x60'}
      - {series: 'starling_disk_size_bytes{instance="good"}', values: '100x60'}
      - {series: 'starling_disk_size_bytes{instance="bad"}', values: '100x60'}
      - {series: 'starling_quarantined_cells{instance="good"}', values: '0x60'}
      - {series: 'starling_quarantined_cells{instance="bad"}', values: '3x60'}
      - {series: 'starling_checkpoint_failures_total{instance="good"}', values: '7x60'}
      - {series: 'starling_checkpoint_failures_total{instance="bad"}', values: '0+1x60'}
      - {series: 'starling_write_stall_seconds_total{instance="good"}', values: '0+1x60'}
      - {series: 'starling_write_stall_seconds_total{instance="bad"}', values: '0+30x60'}
      - {series: 'starling_overload_refused_total{instance="good",door="resp"}', values: '7x60'}
      - {series: 'starling_overload_refused_total{instance="bad",door="resp"}', values: '0+600x60'}
      - {series: 'starling_log_sync_seconds_total{instance="good"}', values: '0+1x60'}
      - {series: 'starling_log_sync_seconds_total{instance="bad"}', values: '0+30x60'}
      - {series: 'starling_log_syncs_total{instance="good"}', values: '0+60x60'}
      - {series: 'starling_log_syncs_total{instance="bad"}', values: '0+60x60'}
      - {series: 'starling_peer_clock_skew_seconds{instance="good",peer="bad"}', values: '-1x60'}
      - {series: 'starling_peer_clock_skew_seconds{instance="bad",peer="good"}', values: '-60x60'}  # not connected, so it is old
      - {series: 'starling_peer_clock_skew_seconds{instance="bad",peer="third"}', values: '-60x60'}
      - {series: 'starling_log_bytes{instance="good"}', values: '10x60'}
      - {series: 'starling_log_bytes{instance="bad"}', values: '95x60'}
      - {series: 'starling_log_budget_bytes{instance="good"}', values: '100x60'}
      - {series: 'starling_log_budget_bytes{instance="bad"}', values: '100x60'}
      - {series: 'starling_tls_certificate_expiry_time_seconds{instance="good"}', values: '90000x60'}
      - {series: 'starling_tls_certificate_renewal_time_seconds{instance="good"}', values: '80000x60'}
      - {series: 'starling_tls_certificate_renewal_time_seconds{instance="bad"}', values: '0x60'}
      - {series: 'starling_tls_certificate_expiry_time_seconds{instance="bad"}', values: '90000x60'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 1h
        exp_samples:
          - {labels: '{alertname="StarlingNodeNotReady",instance="bad"}', value: 1}
          - {labels: '{alertname="StarlingMemberUnreachable",instance="bad"}', value: 1}
          - {labels: '{alertname="StarlingStrongKeysUnavailable",instance="bad"}', value: 1}
          - {labels: '{alertname="StarlingReplicationLag",instance="good"}', value: 1}
          - {labels: '{alertname="StarlingDiskNearlyFull",instance="bad"}', value: 1}
          - {labels: '{alertname="StarlingCheckpointsFail",instance="bad"}', value: 1}
          - {labels: '{alertname="StarlingDataDamaged",instance="bad"}', value: 1}
          - {labels: '{alertname="StarlingWritesStall",instance="bad"}', value: 1}
          - {labels: '{alertname="StarlingOverload",instance="bad"}', value: 1}
          - {labels: '{alertname="StarlingSlowLogSync",instance="bad"}', value: 1}
          - {labels: '{alertname="StarlingClocksDiffer",instance="bad"}', value: 1}
          - {labels: '{alertname="StarlingLogNearItsBudget",instance="bad"}', value: 1}
          - {labels: '{alertname="StarlingCertificateEnds",instance="bad"}', value: 1}
  - name: a target that does not answer counts only if it is a node
    interval: 1m
    input_series:
      - {series: 'up{job="pods",instance="good"}', values: '1x60'}
      - {series: 'starling_ready{job="pods",instance="good"}', values: '1x60'}
      - {series: 'up{job="pods",instance="dead"}', values: '1x10 0x50'}
      - {series: 'starling_ready{job="pods",instance="dead"}', values: '1x10 stale'}
      - {series: 'up{job="pods",instance="another program"}', values: '0x60'}
      - {series: 'up{job="starling",instance="never reached"}', values: '0x60'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 1h
        exp_samples:
          - {labels: '{alertname="StarlingNodeDown",instance="dead"}', value: 1}
          - {labels: '{alertname="StarlingNodeDown",instance="never reached"}', value: 1}
  - name: a wrong checksum is damage, too
    interval: 1m
    input_series:
      - {series: 'starling_data_damaged{instance="good"}', values: '0x60'}
      - {series: 'starling_data_damaged{instance="bad"}', values: '1x60'}
      - {series: 'starling_quarantined_cells{instance="bad"}', values: '0x60'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 1h
        exp_samples:
          - {labels: '{alertname="StarlingDataDamaged",instance="bad"}', value: 1}
  - name: lag, latency, hit rate and keys
    interval: 1m
    input_series:
      - {series: 'starling_replication_lag_seconds{instance="good"}', values: '0x119 40'}
      - {series: 'starling_replication_lag_seconds{instance="bad"}', values: '0+60x120'}
      - {series: 'starling_command_duration_seconds_bucket{instance="good",command="get",le="0.065536"}', values: '0+999x120'}
      - {series: 'starling_command_duration_seconds_bucket{instance="good",command="get",le="0.262144"}', values: '0+1000x120'}
      - {series: 'starling_command_duration_seconds_bucket{instance="good",command="get",le="+Inf"}', values: '0+1000x120'}
      - {series: 'starling_command_duration_seconds_bucket{instance="bad",command="get",le="0.065536"}', values: '0+900x120'}
      - {series: 'starling_command_duration_seconds_bucket{instance="bad",command="get",le="0.262144"}', values: '0+1000x120'}
      - {series: 'starling_command_duration_seconds_bucket{instance="bad",command="get",le="+Inf"}', values: '0+1000x120'}
      - {series: 'starling_keyspace_hits_total{instance="good"}', values: '0+100x120'}  # low, as always
      - {series: 'starling_keyspace_misses_total{instance="good"}', values: '0+900x120'}
      - {series: 'starling_keyspace_hits_total{instance="bad"}', values: '0+1000x80 80000x39'}
      - {series: 'starling_keyspace_misses_total{instance="bad"}', values: '0x80 1000+1000x39'}
      - {series: 'starling_keys{instance="good",db="0"}', values: '100x110 0x9'}  # few
      - {series: 'starling_keys{instance="bad",db="0"}', values: '50000x110 0x9'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 2h
        exp_samples:
          - {labels: '{alertname="StarlingStaleReads",instance="bad"}', value: 1}
          - {labels: '{alertname="StarlingSlowCommands",instance="bad"}', value: 1}
          - {labels: '{alertname="StarlingHitRateDropped",instance="bad"}', value: 1}
          - {labels: '{alertname="StarlingKeysDropped",instance="bad"}', value: 1}
  - name: each shard needs a recent backup of one member
    interval: 1m
    input_series:
      - {series: 'starling_info{instance="a",cluster="shop"}', values: '1x60'}
      - {series: 'starling_info{instance="b",cluster="shop"}', values: '1x60'}
      - {series: 'starling_info{instance="c",cluster="shop"}', values: '1x60'}
      - {series: 'starling_last_backup_age_seconds{instance="a",shard="s1"}', values: '0+60x60'}
      - {series: 'starling_last_backup_age_seconds{instance="b",shard="s1"}', values: '200000+60x60'}
      - {series: 'starling_last_backup_age_seconds{instance="c",shard="s2"}', values: '200000+60x60'}
    promql_expr_test:
      - expr: count by (alertname, shard) (ALERTS{alertstate="firing"})
        eval_time: 1h
        exp_samples:
          - {labels: '{alertname="StarlingBackupTooOld",shard="s2"}', value: 1}
  - name: mirrors and bridges
    interval: 1m
    input_series:
      - {series: 'starling_service_up{subject="good"}', values: '1x117 0x2'}  # a restart
      - {series: 'starling_service_up{subject="bad"}', values: '0x120'}
      - {series: 'starling_service_lag_seconds{subject="good"}', values: '1x110 60+60x9'}  # a short outage
      - {series: 'starling_service_lag_seconds{subject="bad"}', values: '0+60x120'}
      - {series: 'starling_service_failing_keys{subject="good"}', values: '0x120'}
      - {series: 'starling_service_failing_keys{subject="bad"}', values: '1x120'}
      - {series: 'starling_service_dropped_messages_total{subject="good"}', values: '0x10 5x109'}  # long ago
      - {series: 'starling_service_dropped_messages_total{subject="bad"}', values: '0x110 5x9'}
      - {series: 'starling_service_dropped_messages_total{subject="new"}', values: '_x110 5x10'}
    promql_expr_test:
      - expr: count by (alertname, subject) (ALERTS{alertstate="firing"})
        eval_time: 2h
        exp_samples:
          - {labels: '{alertname="StarlingServiceDown",subject="bad"}', value: 1}
          - {labels: '{alertname="StarlingServiceLags",subject="bad"}', value: 1}
          - {labels: '{alertname="StarlingServiceKeysFail",subject="bad"}', value: 1}
          - {labels: '{alertname="StarlingServiceDropsMessages",subject="bad"}', value: 1}
          - {labels: '{alertname="StarlingServiceDropsMessages",subject="new"}', value: 1}
  - name: a weekly verify, and a small disk with a large reserve
    interval: 1m
    input_series:
      - {series: 'starling_last_verify_age_seconds{instance="good"}', values: '604800+60x60'}
      - {series: 'starling_last_verify_age_seconds{instance="bad"}', values: '700000+60x60'}
      - {series: 'starling_disk_size_bytes{instance="good"}', values: '100x60'}
      - {series: 'starling_disk_size_bytes{instance="bad"}', values: '100x60'}
      - {series: 'starling_disk_free_bytes{instance="good"}', values: '50x60'}
      - {series: 'starling_disk_free_bytes{instance="bad"}', values: '50x60'}
      - {series: 'starling_disk_low{instance="good"}', values: '0x60'}
      - {series: 'starling_disk_low{instance="bad"}', values: '1x60'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 1h
        exp_samples:
          - {labels: '{alertname="StarlingVerifyTooOld",instance="bad"}', value: 1}
          - {labels: '{alertname="StarlingDiskNearlyFull",instance="bad"}', value: 1}
