# Alerts for a cluster of kvd nodes. Prometheus loads them by `rule_files`; every node is a target with its --http address.
# tests/e2e/monitoring_scenarios.py checks them.
groups:
  - name: starling
    rules:
      # A target counts as a node if the name of its job says so, or if it had the metrics of a node in the last week.
      - alert: StarlingNodeDown
        expr: up{job=~".*(starling|kvd).*"} == 0 or (up == 0 and on (job, instance) last_over_time(starling_ready[7d]))
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: 'Prometheus gets no metrics from {{ $labels.instance }}'
          description: 'The node is down or stuck, or the network, the certificate or the login of Prometheus is wrong.'
      - alert: StarlingNodeNotReady
        expr: starling_ready == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} serves no clients'
          description: 'Its page /readyz names the reason: a start, missing writes, a full or hung disk, a failed checkpoint or corrupt data.'
      - alert: StarlingMemberUnreachable
        expr: starling_peer_connected == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} does not reach {{ $labels.peer }}'
          description: 'Both go on and converge later. Check the network and the process. `kvctl status` says whether other members hear it.'
      - alert: StarlingStrongKeysUnavailable
        expr: starling_strong_quorum == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} has no quorum for strong keys'
          description: 'It answers CLUSTERDOWN for them, and serves all other keys. `kvctl strong status` names the unreachable voters.'
      - alert: StarlingReplicationLag
        expr: starling_peer_behind_ops > 10000 and starling_peer_connected == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.peer }} is {{ $value }} operations behind {{ $labels.instance }}'
          description: 'They are connected, so one of them or the network between them is too slow for the writes.'
      - alert: StarlingStaleReads
        expr: starling_replication_lag_seconds > 30
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} lacks writes from {{ $value | humanizeDuration }} ago'
          description: 'A connected member has them, so its clients read old values. Its page /health names a stall; otherwise it is too slow.'
      - alert: StarlingSlowCommands
        expr: >
          histogram_quantile(0.99, sum by (instance, le) (rate(starling_command_duration_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'One of 100 commands at {{ $labels.instance }} takes more than {{ $value | humanizeDuration }}'
          description: 'The slow log on its web page, or SLOWLOG GET, names them.'
      - alert: StarlingHitRateDropped
        expr: >  # to half of that of the last day, with more than ten reads a second
          rate(starling_keyspace_hits_total[15m])
            / (rate(starling_keyspace_hits_total[15m]) + rate(starling_keyspace_misses_total[15m]) > 10)
          < 0.5 * rate(starling_keyspace_hits_total[1d])
            / (rate(starling_keyspace_hits_total[1d]) + rate(starling_keyspace_misses_total[1d]))
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'Reads at {{ $labels.instance }} find only {{ $value | humanizePercentage }} of their keys'
          description: 'Keys were deleted or evicted, have expired, or the application asks for other ones.'
      - alert: StarlingKeysDropped
        expr: sum by (instance) (starling_keys) < 0.5 * (sum by (instance) (starling_keys offset 15m) > 10000)
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} has lost more than half of its keys within 15 minutes'
          description: 'The log names a flush and its user. A split of a shard and many equal TTLs have the same effect.'
      # One backup serves for all members of a cluster or shard. A cluster that never had one has no such metric, and no alert.
      - alert: StarlingBackupTooOld
        expr: min by (cluster, shard) (starling_last_backup_age_seconds * on (job, instance) group_left (cluster) starling_info) > 26 * 3600
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'The last backup of {{ $labels.cluster }} {{ $labels.shard }} is {{ $value | humanizeDuration }} old'
          description: 'Check the job that runs `kvctl backup`. The rule expects one a day.'
      - alert: StarlingDiskNearlyFull
        expr: >  # the first line is for nodes before 0.4.0
          starling_disk_free_bytes / starling_disk_size_bytes < 0.1
          or (starling_disk_free_bytes / starling_disk_size_bytes and starling_disk_low == 1)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: 'The disk of {{ $labels.instance }} has {{ $value | humanizePercentage }} left'
          description: 'The node refuses writes before the disk is full. Free some room or enlarge the disk.'
      - alert: StarlingCheckpointsFail
        expr: increase(starling_checkpoint_failures_total[15m]) > 0
        labels: {severity: critical}
        annotations:
          summary: 'A checkpoint of {{ $labels.instance }} has failed'
          description: 'Nothing is lost, but memory and log grow until one succeeds. The log of the node says why; usually the disk is full.'
      - alert: StarlingDataDamaged
        expr: starling_data_damaged == 1 or starling_quarantined_cells > 0
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} has corrupt data on its disk'
          description: 'Suspect the disk. `kvctl repair` copies the data of another member.'
      # A node that `kvctl verify` has never passed has no such metric, and no alert.
      - alert: StarlingVerifyTooOld
        expr: starling_last_verify_age_seconds > 8 * 86400
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'The data of {{ $labels.instance }} was last verified {{ $value | humanizeDuration }} ago'
          description: 'The weekly `kvctl verify --repair` has not run, or has found a fault that it cannot repair. See its output.'
      - alert: StarlingWritesStall
        expr: rate(starling_write_stall_seconds_total[5m]) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Writes at {{ $labels.instance }} wait for checkpoints'
          description: 'The disk is too slow for the writes. A greater --memory helps against short peaks.'
      - alert: StarlingOverload
        expr: sum by (instance) (rate(starling_overload_refused_total[5m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} refuses {{ $value | humanize }} requests a second'
          description: 'Clients send more than it can serve. Send a part of them to other members, or use faster processors.'
      - alert: StarlingSlowLogSync
        expr: rate(starling_log_sync_seconds_total[5m]) / rate(starling_log_syncs_total[5m]) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'A sync of the log of {{ $labels.instance }} takes {{ $value | humanizeDuration }}'
          description: 'The disk is slow or shared. With --sync always each write waits for it.'
      - alert: StarlingClocksDiffer
        expr: abs(starling_peer_clock_skew_seconds) > 2 and starling_peer_connected == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The clocks of {{ $labels.instance }} and {{ $labels.peer }} differ by {{ $value | humanizeDuration }}'
          description: 'Of concurrent writes the one with the later time is read. Check the time service of both hosts.'
      - alert: StarlingLogNearItsBudget
        expr: starling_log_bytes / starling_log_budget_bytes > 0.9
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The log of {{ $labels.instance }} has {{ $value | humanizePercentage }} of its budget'
          description: 'It keeps operations for a member that is unreachable. Beyond the budget that member has to copy the whole state.'
      - alert: StarlingCertificateEnds
        expr: >  # the second line is for nodes before 0.3.0
          (starling_tls_certificate_expiry_time_seconds - time() and starling_tls_certificate_renewal_time_seconds < time())
          or (starling_tls_certificate_expiry_time_seconds - time() < 14 * 86400 unless starling_tls_certificate_renewal_time_seconds)
        labels: {severity: warning}
        annotations:
          summary: 'The certificate of {{ $labels.instance }} ends in {{ $value | humanizeDuration }}'
          description: 'Replace the file; the node reads it again without a restart.'
      - alert: StarlingServiceDown
        expr: starling_service_up == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.service }} {{ $labels.direction }} {{ $labels.subject }} at {{ $labels.instance }} is down'
          description: 'It copies nothing. `kvctl doctor` at this node shows its last problem, and how to forget a retired service.'
      - alert: StarlingServiceLags
        expr: starling_service_lag_seconds > 60
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.service }} {{ $labels.direction }} {{ $labels.subject }} at {{ $labels.instance }} is {{ $value | humanizeDuration }} behind'
          description: 'Its link is down or too slow. `kvctl doctor` at this node shows which.'
      - alert: StarlingServiceKeysFail
        expr: starling_service_failing_keys > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.service }} {{ $labels.direction }} {{ $labels.subject }} at {{ $labels.instance }} cannot copy {{ $value }} keys'
          description: '`kvctl doctor` at this node names some of them, with the reason.'
      - alert: StarlingServiceDropsMessages
        expr: >  # the second line is for losses before the first scrape
          increase(starling_service_dropped_messages_total[1h]) > 0
          or (starling_service_dropped_messages_total > 0 unless starling_service_dropped_messages_total offset 1h)
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.service }} {{ $labels.direction }} {{ $labels.subject }} at {{ $labels.instance }} has lost messages'
          description: 'The node refused them, or the broker dropped them. The log of the bridge names the cause.'
