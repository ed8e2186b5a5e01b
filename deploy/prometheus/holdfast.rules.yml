# Alerts for Holdfast.
#
# docs/monitoring.md shows the lines for prometheus.yml.
#
# The job name must contain "holdfast" so that an alert can detect that all nodes are absent. Clusters are distinguished
# by job and, in Kubernetes, by namespace. Severity "page" needs immediate attention; "ticket" can wait until morning.
# Each runbook_url points to docs/runbooks.md: prefix it with the URL where your team reads that page.
groups:
  - name: holdfast
    rules:
      # --- Page: act immediately --------------------------------------------------------------------

      # Before a cluster has formed, its log is empty and it has no clients yet.
      - alert: HoldfastDown
        expr: |
          (
            max by (job, namespace) (holdfast_raft_has_leader) == 0
            and max by (job, namespace) (holdfast_raft_last_index) > 0
          )
          or max by (job, namespace) (up{job=~".*holdfast.*"}) == 0
          or absent(up{job=~".*holdfast.*"})
        for: 30s
        labels:
          severity: page
        annotations:
          summary: No node has a leader, or all nodes are unreachable, so clients cannot write.
          runbook_url: docs/runbooks.md#holdfastdown

      # The inner max allows for a node that is scraped twice.
      - alert: HoldfastSeveralClusters
        expr: count by (job, namespace) (max by (job, namespace, instance) (holdfast_raft_is_leader) == 1) > 1
        for: 2m
        labels:
          severity: page
        annotations:
          summary: The nodes have {{ $value }} leaders, so clients write to different clusters.
          runbook_url: docs/runbooks.md#holdfastseveralclusters

      - alert: HoldfastRefusesWrites
        expr: max by (job, namespace) (holdfast_storage_full) == 1
        labels:
          severity: page
        annotations:
          summary: The disk of a voter is full, so writes that add data are rejected.
          runbook_url: docs/runbooks.md#holdfastrefuseswrites

      # Load balancer health checks are not under /v1/. A 507 means a full disk or quota; both have their own alerts.
      - alert: HoldfastErrors
        expr: |
          sum by (job, namespace) (rate(holdfast_http_requests_total{route=~"/v1/.*", status=~"5..", status!="507"}[5m]))
            / sum by (job, namespace) (rate(holdfast_http_requests_total{route=~"/v1/.*"}[5m])) > 0.01
          and sum by (job, namespace) (rate(holdfast_http_requests_total{route=~"/v1/.*"}[5m])) > 0.2
        for: 5m
        labels:
          severity: page
        annotations:
          summary: '{{ $value | humanizePercentage }} of requests are failing.'
          runbook_url: docs/runbooks.md#holdfasterrors

      - alert: HoldfastSlow
        expr: |
          histogram_quantile(0.95, sum by (job, namespace, le) (
            rate(holdfast_http_request_duration_seconds_bucket{route=~"/v1/.*"}[5m]))) > 1
          and sum by (job, namespace) (rate(holdfast_http_request_duration_seconds_count{route=~"/v1/.*"}[5m])) > 0.2
        for: 5m
        labels:
          severity: page
        annotations:
          summary: 5% of requests take {{ $value | humanizeDuration }} or longer.
          runbook_url: docs/runbooks.md#holdfastslow

      - alert: HoldfastStatesDiffer
        expr: |
          max by (job, namespace) (holdfast_member_state_differs) == 1
          or max by (job, namespace) (holdfast_states_split) == 1
        for: 10s
        labels:
          severity: page
        annotations:
          summary: Nodes have different data and disagree about which state is correct.
          runbook_url: docs/runbooks.md#holdfaststatesdiffer

      - alert: HoldfastInDoubt
        expr: holdfast_in_doubt == 1
        for: 2m
        labels:
          severity: page
        annotations:
          summary: '{{ $labels.instance }} may have lost log entries, and does not vote.'
          runbook_url: docs/runbooks.md#holdfastindoubt

      - alert: HoldfastStartedOver
        expr: |
          max by (job, namespace) (holdfast_raft_applied_index)
            < max by (job, namespace) (holdfast_raft_applied_index offset 15m)
        for: 1m
        labels:
          severity: page
        annotations:
          summary: The cluster has a shorter history than 15 minutes ago. It was restored, or all disks were lost.
          runbook_url: docs/runbooks.md#holdfaststartedover

      - alert: HoldfastArchiveBehind
        expr: max by (job, namespace, repository) (holdfast_archive_lag_seconds) > 300
        for: 1m
        labels:
          severity: page
        annotations:
          summary: The archive is missing the last {{ $value | humanizeDuration }} of writes, which would be lost if all disks failed.
          runbook_url: docs/runbooks.md#holdfastarchivebehind

      # --- Ticket: not urgent -----------------------------------------------------------------------

      - alert: HoldfastDamaged
        expr: holdfast_set_aside == 1 or holdfast_repair_postponed == 1
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: '{{ $labels.instance }} found damage on its disk, and waits for its repair, is under repair, or has finished it.'
          runbook_url: docs/runbooks.md#holdfastdamaged

      # Nodes that have just started have not had time for a test restore.
      - alert: HoldfastArchiveUnproven
        expr: |
          time() - max by (job, namespace, repository) (holdfast_archive_verified_timestamp_seconds) > 2 * 86400
          and on (job, namespace) max by (job, namespace) (time() - process_start_time_seconds) > 2 * 86400
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: No test restore from the archive has succeeded for two days.
          runbook_url: docs/runbooks.md#holdfastarchiveunproven

      - alert: HoldfastArchiveSpaceLow
        expr: holdfast_archive_missing_space_bytes > 0
        for: 15m
        labels:
          severity: ticket
        annotations:
          summary: The next full backup of {{ $labels.instance }} needs {{ $value | humanize1024 }}B more disk space.
          runbook_url: docs/runbooks.md#holdfastarchivespacelow

      # One repository with enough room keeps the promise.
      - alert: HoldfastArchiveRetentionShort
        expr: |
          max without (repository) (holdfast_archive_retention_seconds)
          < max without (repository) (holdfast_archive_retention_target_seconds)
        for: 15m
        labels:
          severity: ticket
        annotations:
          summary: The archive of {{ $labels.instance }} has room for all full backups of only {{ $value | humanizeDuration }}.
          runbook_url: docs/runbooks.md#holdfastarchiveretentionshort

      - alert: HoldfastArchiveRetentionLowered
        expr: |
          max without (repository) (holdfast_archive_retention_applied_seconds)
          > max without (repository) (holdfast_archive_retention_target_seconds)
        for: 15m
        labels:
          severity: ticket
        annotations:
          summary: The retention of {{ $labels.instance }} was lowered from {{ $value | humanizeDuration }}, so backups will be deleted.
          runbook_url: docs/runbooks.md#holdfastarchiveretentionlowered

      - alert: HoldfastRestoreSlow
        expr: |
          max by (job, namespace, repository) (
            holdfast_archive_restore_seconds > (holdfast_archive_restore_target_seconds > 0))
        for: 15m
        labels:
          severity: ticket
        annotations:
          summary: A restore from the archive would take about {{ $value | humanizeDuration }}, which is longer than the target.
          runbook_url: docs/runbooks.md#holdfastrestoreslow

      # From the node exporter (deploy/note-prepared), or from kube-state-metrics (deploy/prepare-cronjob.yaml).
      - alert: HoldfastPreparedRestoreBehind
        expr: |
          time() - (
            holdfast_prepared_timestamp_seconds
            or max by (namespace, cronjob) (
              {__name__=~"kube_cronjob_(status_last_successful_time|created)", cronjob="holdfast-prepare"})
          ) > 1800
        labels:
          severity: ticket
        annotations:
          summary: The prepared restore has not been brought up to date for {{ $value | humanizeDuration }}.
          runbook_url: docs/runbooks.md#holdfastpreparedrestorebehind

      # Uses the leader's view, because a partitioned node reports all others as unhealthy.
      - alert: HoldfastMemberDown
        expr: |
          min by (job, namespace, member) (
            holdfast_member_healthy{role="voter"} and on (job, namespace, instance) holdfast_raft_is_leader == 1) == 0
        for: 2m
        labels:
          severity: ticket
        annotations:
          summary: '{{ $labels.member }} is down or unreachable. The cluster tolerates one failure fewer.'
          runbook_url: docs/runbooks.md#holdfastmemberdown

      - alert: HoldfastStandbyDown
        expr: |
          min by (job, namespace, member) (
            holdfast_member_healthy{role!~"voter|temporary"} and on (job, namespace, instance) holdfast_raft_is_leader == 1) == 0
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: The standby {{ $labels.member }} is down or unreachable.
          runbook_url: docs/runbooks.md#holdfaststandbydown

      # A member that is down has its own alert, and a spare receives no entries.
      - alert: HoldfastMemberLags
        expr: |
          max by (job, namespace, member) (
            holdfast_member_lag_seconds{role=~"voter|standby"}
            and holdfast_member_healthy == 1
            and on (job, namespace, instance) holdfast_raft_is_leader == 1) >= 10
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: '{{ $labels.member }} lacks the last {{ $value | humanizeDuration }} of writes.'
          runbook_url: docs/runbooks.md#holdfastmemberlags

      # A rolling restart causes one leader change per node.
      - alert: HoldfastElections
        expr: max by (job, namespace) (increase(holdfast_raft_leader_changes_total[15m])) > 7
        labels:
          severity: ticket
        annotations:
          summary: The leader has changed {{ $value | humanize }} times in 15 minutes.
          runbook_url: docs/runbooks.md#holdfastelections

      - alert: HoldfastDisk
        expr: 1 - holdfast_store_free_disk_bytes / holdfast_store_disk_bytes > 0.8
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: The disk of {{ $labels.instance }} is {{ $value | humanizePercentage }} full.
          runbook_url: docs/runbooks.md#holdfastdisk

      - alert: HoldfastMemory
        expr: holdfast_memory_bytes / holdfast_memory_limit_bytes > 0.9
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: '{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory limit.'
          runbook_url: docs/runbooks.md#holdfastmemory

      - alert: HoldfastConnections
        expr: holdfast_http_connections_limit - holdfast_http_connections < 5
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: '{{ $labels.instance }} is at or near its client connection limit.'
          runbook_url: docs/runbooks.md#holdfastconnections

      - alert: HoldfastCertificate
        expr: min by (job, namespace) (holdfast_certificate_expiry_seconds) < 14 * 86400
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: The TLS certificate presented to clients expires in {{ $value | humanizeDuration }}.
          runbook_url: docs/runbooks.md#holdfastcertificate

      - alert: HoldfastIssuerKeys
        expr: max by (job, namespace) (holdfast_issuer_keys_failing) > 0
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: A node cannot refresh an identity provider's keys, so users may be rejected after its next rotation.
          runbook_url: docs/runbooks.md#holdfastissuerkeys

      - alert: HoldfastMirrorBehind
        expr: max by (job, namespace) (holdfast_mirror_lag_seconds) > 300
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: The mirror in PostgreSQL is missing the last {{ $value | humanizeDuration }} of writes.
          runbook_url: docs/runbooks.md#holdfastmirrorbehind

      - alert: HoldfastSentry
        expr: max by (job, namespace) (holdfast_sentry_failing) > 0
        for: 30m
        labels:
          severity: ticket
        annotations:
          summary: A node cannot send its errors to Sentry.
          runbook_url: docs/runbooks.md#holdfastsentry

      - alert: HoldfastClock
        expr: max by (job, namespace) (abs(holdfast_clock_offset_seconds) unless holdfast_time_held == 1) > 5
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: The node clocks and the cluster time differ by {{ $value | humanizeDuration }}.
          runbook_url: docs/runbooks.md#holdfastclock

      - alert: HoldfastMemberClock
        expr: max by (job, namespace, member) (abs(holdfast_member_clock_offset_seconds)) > 10
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: The clock of {{ $labels.member }} differs from the majority by {{ $value | humanizeDuration }}.
          runbook_url: docs/runbooks.md#holdfastmemberclock

      - alert: HoldfastTimeHeld
        expr: max by (job, namespace) (holdfast_time_held) == 1
        for: 1m
        labels:
          severity: page
        annotations:
          summary: The clocks are more than 7 days ahead of cluster time, so expiry and schedules are late.
          runbook_url: docs/runbooks.md#holdfasttimeheld

      - alert: HoldfastQuota
        expr: max by (job, namespace) (holdfast_quota_used_ratio) > 0.9
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: A namespace has used {{ $value | humanizePercentage }} of a quota.
          runbook_url: docs/runbooks.md#holdfastquota

      - alert: HoldfastTasksWait
        expr: max by (job, namespace) (holdfast_tasks_oldest_wait_seconds) > 900
        for: 15m
        labels:
          severity: ticket
        annotations:
          summary: A task has been waiting for a worker for {{ $value | humanizeDuration }}.
          runbook_url: docs/runbooks.md#holdfasttaskswait

      # Each node counts all tasks of the cluster.
      - alert: HoldfastTasksFail
        expr: |
          max by (job, namespace) (increase(holdfast_tasks_finished_total{outcome="failed"}[15m]))
            / sum by (job, namespace) (max by (job, namespace, outcome) (
              increase(holdfast_tasks_finished_total{outcome!="cancelled"}[15m]))) > 0.05
          and max by (job, namespace) (increase(holdfast_tasks_finished_total{outcome="failed"}[15m])) >= 10
        for: 15m
        labels:
          severity: ticket
        annotations:
          summary: '{{ $value | humanizePercentage }} of tasks are failing.'
          runbook_url: docs/runbooks.md#holdfasttasksfail

      # A task that waits for its provider neither fails nor waits for a worker, so the two alerts above miss it.
      - alert: HoldfastProviderOutage
        expr: max by (job, namespace) (increase(holdfast_task_outage_waits_total[2m])) >= 30
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: Tasks are waiting for a model provider that is down, overloaded or limiting requests.
          runbook_url: docs/runbooks.md#holdfastprovideroutage
