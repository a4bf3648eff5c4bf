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
          description: 'Its page /readyz names the reason: a start, a full disk, a failed checkpoint or corrupt data.'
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
      - alert: StarlingDiskNearlyFull
        expr: starling_disk_free_bytes / starling_disk_size_bytes < 0.1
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
