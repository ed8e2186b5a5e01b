# For "promtool test rules": each alert fires once when it should, and not just before. test_alerts runs it.
rule_files: [holdfast.rules.yml]
evaluation_interval: 15s
tests:
  - name: HoldfastDown when no node has a leader
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast",instance="a"}', values: '1x40'}
      - {series: 'up{job="holdfast",instance="b"}', values: '1x40'}
      - {series: 'holdfast_raft_last_index{job="holdfast",instance="a"}', values: '7x40'}
      - {series: 'holdfast_raft_has_leader{job="holdfast",instance="a"}', values: '1x7 0x32'}
      - {series: 'holdfast_raft_has_leader{job="holdfast",instance="b"}', values: '1x15 0x24'}
    promql_expr_test:
      - {expr: &firing 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 4m, exp_samples: []}
      - {expr: *firing, eval_time: 5m, exp_samples: [{labels: '{alertname="HoldfastDown"}', value: 1}]}

  - name: HoldfastDown when all nodes are gone
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast",instance="a"}', values: '1x7 0x32'}
      - {series: 'holdfast_raft_last_index{job="holdfast",instance="a"}', values: '7x7 _x32'}
      - {series: 'holdfast_raft_has_leader{job="holdfast",instance="a"}', values: '1x7 _x32'}
    promql_expr_test:
      - {expr: *firing, eval_time: 2m, exp_samples: []}
      - {expr: *firing, eval_time: 10m, exp_samples: [{labels: '{alertname="HoldfastDown"}', value: 1}]}

  - name: HoldfastDown when nobody knows of any node
    interval: 15s
    input_series:
      - {series: 'up{job="another"}', values: '1x40'}
    promql_expr_test:
      - {expr: *firing, eval_time: 1m, exp_samples: [{labels: '{alertname="HoldfastDown"}', value: 1}]}

  - name: HoldfastDown for one of two clusters with the same job
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast",namespace="one"}', values: '1x40'}
      - {series: 'up{job="holdfast",namespace="two"}', values: '0x40'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 1m
        exp_samples:
          - labels: ALERTS{alertname="HoldfastDown",alertstate="firing",job="holdfast",namespace="two",severity="page"}
            value: 1

  - name: HoldfastRefusesWrites
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x40'}
      - {series: 'holdfast_storage_full{job="holdfast",instance="a"}', values: '0x7 1x32'}
      - {series: 'holdfast_storage_full{job="holdfast",instance="b"}', values: '0x7 1x32'}
    promql_expr_test:
      - {expr: *firing, eval_time: 105s, exp_samples: []}
      - {expr: *firing, eval_time: 2m, exp_samples: [{labels: '{alertname="HoldfastRefusesWrites"}', value: 1}]}

  - name: HoldfastErrors, of which neither health checks nor quotas are part
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x200'}
      - {series: 'holdfast_http_requests_total{job="holdfast",route="/v1/a",status="200"}', values: '0+980x200'}
      - {series: 'holdfast_http_requests_total{job="holdfast",route="/v1/a",status="507"}', values: '0+100x200'}
      - {series: 'holdfast_http_requests_total{job="holdfast",route="/readyz",status="503"}', values: '0+30x200'}
      - {series: 'holdfast_http_requests_total{job="holdfast",route="/v1/a",status="503"}', values: '0x80 0+20x119'}
    promql_expr_test:
      - {expr: *firing, eval_time: 20m, exp_samples: []}
      - {expr: *firing, eval_time: 40m, exp_samples: [{labels: '{alertname="HoldfastErrors"}', value: 1}]}

  - name: few requests are no reason to wake anybody
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x200'}
      - {series: 'holdfast_http_requests_total{job="holdfast",route="/v1/a",status="503"}', values: '0+2x200'}
      - {series: 'holdfast_http_request_duration_seconds_count{job="holdfast",route="/v1/a"}', values: '0+2x200'}
      - {series: 'holdfast_http_request_duration_seconds_bucket{job="holdfast",route="/v1/a",le="1"}', values: '0x200'}
      - {series: 'holdfast_http_request_duration_seconds_bucket{job="holdfast",route="/v1/a",le="5"}', values: '0+2x200'}
      - {series: 'holdfast_http_request_duration_seconds_bucket{job="holdfast",route="/v1/a",le="+Inf"}', values: '0+2x200'}
    promql_expr_test:
      - {expr: *firing, eval_time: 40m, exp_samples: []}

  - name: HoldfastSlow
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x200'}
      - {series: 'holdfast_http_request_duration_seconds_count{job="holdfast",route="/v1/a"}', values: '0+100x200'}
      - {series: 'holdfast_http_request_duration_seconds_bucket{job="holdfast",route="/v1/a",le="1"}', values: '0+100x80 8000+90x119'}
      - {series: 'holdfast_http_request_duration_seconds_bucket{job="holdfast",route="/v1/a",le="5"}', values: '0+100x200'}
      - {series: 'holdfast_http_request_duration_seconds_bucket{job="holdfast",route="/v1/a",le="+Inf"}', values: '0+100x200'}
    promql_expr_test:
      - {expr: *firing, eval_time: 20m, exp_samples: []}
      - {expr: *firing, eval_time: 40m, exp_samples: [{labels: '{alertname="HoldfastSlow"}', value: 1}]}

  - name: HoldfastStatesDiffer
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x40'}
      - {series: 'holdfast_member_state_differs{job="holdfast",instance="a",member="b"}', values: '0x7 1x32'}
      - {series: 'holdfast_states_split{job="holdfast",instance="a"}', values: '0x7 1x32'}
    promql_expr_test:
      - {expr: *firing, eval_time: 105s, exp_samples: []}
      - {expr: *firing, eval_time: 3m, exp_samples: [{labels: '{alertname="HoldfastStatesDiffer"}', value: 1}]}

  - name: HoldfastInDoubt, but not while a node catches up after a power cut
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x40'}
      - {series: 'holdfast_in_doubt{job="holdfast",instance="a"}', values: '1x3 0x7 1x28'}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m, exp_samples: []}
      - {expr: *firing, eval_time: 6m, exp_samples: [{labels: '{alertname="HoldfastInDoubt"}', value: 1}]}

  - name: HoldfastDamaged
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x40'}
      - {series: 'holdfast_set_aside{job="holdfast",instance="a"}', values: '0x7 1x32'}
    promql_expr_test:
      - {expr: *firing, eval_time: 105s, exp_samples: []}
      - {expr: *firing, eval_time: 4m, exp_samples: [{labels: '{alertname="HoldfastDamaged"}', value: 1}]}

  - name: HoldfastDamaged, while the repair is postponed
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x40'}
      - {series: 'holdfast_set_aside{job="holdfast",instance="a"}', values: '0x40'}
      - {series: 'holdfast_repair_postponed{job="holdfast",instance="a"}', values: '0x7 1x32'}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m, exp_samples: [{labels: '{alertname="HoldfastDamaged"}', value: 1}]}

  - name: HoldfastStartedOver, until a quarter of an hour has passed
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x400'}
      - {series: 'holdfast_raft_applied_index{job="holdfast",instance="a"}', values: '5000x80 3x320'}
      - {series: 'holdfast_raft_applied_index{job="holdfast",instance="b"}', values: '4999x80 3x320'}
    promql_expr_test:
      - {expr: *firing, eval_time: 20m, exp_samples: []}
      - {expr: *firing, eval_time: 25m, exp_samples: [{labels: '{alertname="HoldfastStartedOver"}', value: 1}]}
      - {expr: *firing, eval_time: 60m, exp_samples: []}

  - name: HoldfastArchiveBehind
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x80'}
      - {series: 'holdfast_archive_lag_seconds{job="holdfast",instance="a",repository="1"}', values: '0+15x80'}
      - {series: 'holdfast_archive_lag_seconds{job="holdfast",instance="a",repository="0"}', values: '1x80'}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m, exp_samples: []}
      - {expr: *firing, eval_time: 7m, exp_samples: [{labels: '{alertname="HoldfastArchiveBehind"}', value: 1}]}

  - name: HoldfastArchiveSpaceLow
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x160'}
      - {series: 'holdfast_archive_missing_space_bytes{job="holdfast",instance="a",repository="0"}', values: '0x39 1x120'}
    promql_expr_test:
      - {expr: *firing, eval_time: 24m, exp_samples: []}
      - {expr: *firing, eval_time: 26m, exp_samples: [{labels: '{alertname="HoldfastArchiveSpaceLow"}', value: 1}]}

  - name: HoldfastSeveralClusters, but not for a handover, a second scrape, or another job or namespace
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x60'}
      - {series: 'holdfast_raft_is_leader{job="holdfast",instance="a"}', values: '1x60'}
      - {series: 'holdfast_raft_is_leader{job="holdfast",instance="a",service="peers"}', values: '1x60'}
      - {series: 'holdfast_raft_is_leader{job="holdfast",instance="b"}', values: '1x3 0x35 1x20'}
      - {series: 'holdfast_raft_is_leader{job="holdfast",namespace="two",instance="c"}', values: '1x60'}
      - {series: 'holdfast_raft_is_leader{job="holdfast-two",instance="d"}', values: '1x60'}
    promql_expr_test:
      - {expr: *firing, eval_time: 45s, exp_samples: []}
      - {expr: *firing, eval_time: 11m45s, exp_samples: []}
      - {expr: *firing, eval_time: 12m, exp_samples: [{labels: '{alertname="HoldfastSeveralClusters"}', value: 1}]}

  - name: HoldfastArchiveRetentionShort
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x160'}
      - {series: 'holdfast_archive_retention_seconds{job="holdfast",instance="a",repository="0"}', values: '86400x160'}
      - {series: 'holdfast_archive_retention_seconds{job="holdfast",instance="a",repository="1"}', values: '2592000x39 2591999x120'}
      - {series: 'holdfast_archive_retention_target_seconds{job="holdfast",instance="a",repository="0"}', values: '2592000x160'}
      - {series: 'holdfast_archive_retention_target_seconds{job="holdfast",instance="a",repository="1"}', values: '2592000x160'}
    promql_expr_test:
      - {expr: *firing, eval_time: 24m, exp_samples: []}
      - {expr: *firing, eval_time: 26m, exp_samples: [{labels: '{alertname="HoldfastArchiveRetentionShort"}', value: 1}]}

  - name: HoldfastArchiveRetentionLowered
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x160'}
      - {series: 'holdfast_archive_retention_applied_seconds{job="holdfast",instance="a",repository="0"}', values: '7776000x119 2592000x40'}
      - {series: 'holdfast_archive_retention_target_seconds{job="holdfast",instance="a",repository="0"}', values: '7776000x39 2592000x120'}
    promql_expr_test:
      - {expr: *firing, eval_time: 24m, exp_samples: []}
      - {expr: *firing, eval_time: 26m, exp_samples: [{labels: '{alertname="HoldfastArchiveRetentionLowered"}', value: 1}]}
      - {expr: *firing, eval_time: 31m, exp_samples: []}

  - name: HoldfastRestoreSlow
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x160'}
      - {series: 'holdfast_archive_restore_seconds{job="holdfast",instance="a",repository="0"}', values: '900x39 901x120'}
      - {series: 'holdfast_archive_restore_target_seconds{job="holdfast",instance="a",repository="0"}', values: '900x160'}
      - {series: 'holdfast_archive_restore_seconds{job="holdfast",instance="a",repository="1"}', values: '5000x160'}
      - {series: 'holdfast_archive_restore_target_seconds{job="holdfast",instance="a",repository="1"}', values: '0x160'}
    promql_expr_test:
      - {expr: *firing, eval_time: 24m, exp_samples: []}
      - {expr: *firing, eval_time: 26m, exp_samples: [{labels: '{alertname="HoldfastRestoreSlow"}', value: 1}]}

  - name: HoldfastPreparedRestoreBehind, for a timer and for a CronJob that has stopped succeeding
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x200'}
      - {series: 'holdfast_prepared_timestamp_seconds{job="node",instance="a"}', values: '0x200'}
      - {series: 'holdfast_prepared_timestamp_seconds{job="node",instance="b"}', values: '0+15x200'}
      - {series: 'kube_cronjob_created{namespace="n",cronjob="holdfast-prepare"}', values: '0x200'}
      - {series: 'kube_cronjob_status_last_successful_time{namespace="n",cronjob="holdfast-prepare"}', values: '600x200'}
      - {series: 'kube_cronjob_created{namespace="n",cronjob="other"}', values: '0x200'}
    promql_expr_test:
      - {expr: *firing, eval_time: 30m, exp_samples: []}
      - {expr: *firing, eval_time: 31m, exp_samples: [{labels: '{alertname="HoldfastPreparedRestoreBehind"}', value: 1}]}
      - {expr: *firing, eval_time: 41m, exp_samples: [{labels: '{alertname="HoldfastPreparedRestoreBehind"}', value: 2}]}

  # The clock of these tests begins in 1970, so a timestamp of 0 ("never") is far below 0 here.
  - name: HoldfastArchiveUnproven when no test restore has ever succeeded
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x120'}
      - {series: 'process_start_time_seconds{job="holdfast",instance="a"}', values: '-172500x120'}
      - {series: 'holdfast_archive_verified_timestamp_seconds{job="holdfast",instance="a",repository="0"}', values: '-1700000000x120'}
    promql_expr_test:
      - {expr: *firing, eval_time: 14m, exp_samples: []}
      - {expr: *firing, eval_time: 16m, exp_samples: [{labels: '{alertname="HoldfastArchiveUnproven"}', value: 1}]}

  - name: the nodes were off for a week, and had no time for a test restore yet
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x120'}
      - {series: 'process_start_time_seconds{job="holdfast",instance="a"}', values: '0x120'}
      - {series: 'holdfast_archive_verified_timestamp_seconds{job="holdfast",instance="a",repository="0"}', values: '-600000x120'}
    promql_expr_test:
      - {expr: *firing, eval_time: 30m, exp_samples: []}

  - name: HoldfastMemberDown, by the word of the leader
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x80'}
      - {series: 'holdfast_raft_is_leader{job="holdfast",instance="a"}', values: '1x80'}
      - {series: 'holdfast_raft_is_leader{job="holdfast",instance="c"}', values: '0x80'}
      - {series: 'holdfast_member_healthy{job="holdfast",instance="a",member="a",role="voter"}', values: '1x80'}
      - {series: 'holdfast_member_healthy{job="holdfast",instance="a",member="c",role="voter"}', values: '1x7 0x72'}
      - {series: 'holdfast_member_healthy{job="holdfast",instance="c",member="a",role="voter"}', values: '1x7 0x72'}
    promql_expr_test:
      - {expr: *firing, eval_time: 3m, exp_samples: []}
      - {expr: *firing, eval_time: 5m, exp_samples: [{labels: '{alertname="HoldfastMemberDown"}', value: 1}]}

  - name: HoldfastStandbyDown
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x120'}
      - {series: 'holdfast_raft_is_leader{job="holdfast",instance="a"}', values: '1x120'}
      - {series: 'holdfast_member_healthy{job="holdfast",instance="a",member="d",role="standby"}', values: '0x120'}
      - {series: 'holdfast_member_lag_seconds{job="holdfast",instance="a",member="d",role="standby"}', values: '15+15x120'}
    promql_expr_test:
      - {expr: *firing, eval_time: 45s, exp_samples: []}
      - {expr: *firing, eval_time: 1m, exp_samples: [{labels: '{alertname="HoldfastStandbyDown"}', value: 1}]}

  - name: HoldfastMemberLags, for permanent members that receive entries, in the leader's view
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x40'}
      - {series: 'holdfast_raft_is_leader{job="holdfast",instance="a"}', values: '1x40'}
      - {series: 'holdfast_raft_is_leader{job="holdfast",instance="b"}', values: '0x40'}
      - {series: 'holdfast_member_healthy{job="holdfast",instance="a",member="b",role="voter"}', values: '1x40'}
      - {series: 'holdfast_member_lag_seconds{job="holdfast",instance="a",member="b",role="voter"}', values: '9.999x40'}
      - {series: 'holdfast_member_healthy{job="holdfast",instance="a",member="c",role="standby"}', values: '1x40'}
      - {series: 'holdfast_member_lag_seconds{job="holdfast",instance="a",member="c",role="standby"}', values: '0x7 10x12 0.2x20'}
      - {series: 'holdfast_member_healthy{job="holdfast",instance="a",member="d",role="spare"}', values: '1x40'}
      - {series: 'holdfast_member_lag_seconds{job="holdfast",instance="a",member="d",role="spare"}', values: '600x40'}
      - {series: 'holdfast_member_healthy{job="holdfast",instance="a",member="e",role="temporary"}', values: '1x40'}
      - {series: 'holdfast_member_lag_seconds{job="holdfast",instance="a",member="e",role="temporary"}', values: '600x40'}
      - {series: 'holdfast_member_healthy{job="holdfast",instance="b",member="a",role="voter"}', values: '1x40'}
      - {series: 'holdfast_member_lag_seconds{job="holdfast",instance="b",member="a",role="voter"}', values: '600x40'}
    promql_expr_test:
      - {expr: *firing, eval_time: 2m45s, exp_samples: []}
      - {expr: *firing, eval_time: 3m, exp_samples: [{labels: '{alertname="HoldfastMemberLags"}', value: 1}]}
      - {expr: *firing, eval_time: 6m, exp_samples: []}

  - name: HoldfastElections
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x200'}
      - {series: 'holdfast_raft_leader_changes_total{job="holdfast",instance="a"}', values: '1x80 1+1x119'}
      - {series: 'holdfast_raft_leader_changes_total{job="holdfast",instance="b"}', values: '1x80 1+1x119'}
    promql_expr_test:
      - {expr: *firing, eval_time: 21m, exp_samples: []}
      - {expr: *firing, eval_time: 24m, exp_samples: [{labels: '{alertname="HoldfastElections"}', value: 1}]}

  - name: HoldfastDisk
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x40'}
      - {series: 'holdfast_store_free_disk_bytes{job="holdfast",instance="a"}', values: '19x40'}
      - {series: 'holdfast_store_disk_bytes{job="holdfast",instance="a"}', values: '100x40'}
      - {series: 'holdfast_store_free_disk_bytes{job="holdfast",instance="b"}', values: '21x40'}
      - {series: 'holdfast_store_disk_bytes{job="holdfast",instance="b"}', values: '100x40'}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m, exp_samples: []}
      - {expr: *firing, eval_time: 6m, exp_samples: [{labels: '{alertname="HoldfastDisk"}', value: 1}]}

  - name: HoldfastMemory
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x40'}
      - {series: 'holdfast_memory_bytes{job="holdfast",instance="a"}', values: '91x40'}
      - {series: 'holdfast_memory_limit_bytes{job="holdfast",instance="a"}', values: '100x40'}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m, exp_samples: []}
      - {expr: *firing, eval_time: 6m, exp_samples: [{labels: '{alertname="HoldfastMemory"}', value: 1}]}

  - name: HoldfastConnections
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x40'}
      - {series: 'holdfast_http_connections{job="holdfast",instance="a"}', values: '96x40'}
      - {series: 'holdfast_http_connections_limit{job="holdfast",instance="a"}', values: '100x40'}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m, exp_samples: []}
      - {expr: *firing, eval_time: 6m, exp_samples: [{labels: '{alertname="HoldfastConnections"}', value: 1}]}

  - name: HoldfastCertificate
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x80'}
      - {series: 'holdfast_certificate_expiry_seconds{job="holdfast",instance="a"}', values: '1209000x80'}
      - {series: 'holdfast_certificate_expiry_seconds{job="holdfast",instance="b"}', values: '1210000x80'}
    promql_expr_test:
      - {expr: *firing, eval_time: 9m, exp_samples: []}
      - {expr: *firing, eval_time: 11m, exp_samples: [{labels: '{alertname="HoldfastCertificate"}', value: 1}]}

  - name: HoldfastIssuerKeys
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x140'}
      - {series: 'holdfast_issuer_keys_failing{job="holdfast",instance="a"}', values: '1x140'}
      - {series: 'holdfast_issuer_keys_failing{job="holdfast",namespace="other"}', values: '0x140'}
    promql_expr_test:
      - {expr: *firing, eval_time: 9m, exp_samples: []}
      - {expr: *firing, eval_time: 11m, exp_samples: [{labels: '{alertname="HoldfastIssuerKeys"}', value: 1}]}

  - name: HoldfastMirrorBehind
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x140'}
      - {series: 'holdfast_mirror_lag_seconds{job="holdfast",instance="a"}', values: '301x140'}
      - {series: 'holdfast_mirror_lag_seconds{job="holdfast",namespace="other"}', values: '300x140'}
    promql_expr_test:
      - {expr: *firing, eval_time: 9m, exp_samples: []}
      - {expr: *firing, eval_time: 11m, exp_samples: [{labels: '{alertname="HoldfastMirrorBehind"}', value: 1}]}

  - name: HoldfastSentry
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x140'}
      - {series: 'holdfast_sentry_failing{job="holdfast",instance="a"}', values: '1x140'}
      - {series: 'holdfast_sentry_failing{job="holdfast",namespace="other"}', values: '0x140'}
    promql_expr_test:
      - {expr: *firing, eval_time: 29m, exp_samples: []}
      - {expr: *firing, eval_time: 31m, exp_samples: [{labels: '{alertname="HoldfastSentry"}', value: 1}]}

  - name: HoldfastClock
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x80'}
      - {series: 'holdfast_clock_offset_seconds{job="holdfast",instance="a"}', values: '-6x80'}
      - {series: 'holdfast_clock_offset_seconds{job="holdfast",instance="b"}', values: '-6x80'}
    promql_expr_test:
      - {expr: *firing, eval_time: 9m, exp_samples: []}
      - {expr: *firing, eval_time: 11m, exp_samples: [{labels: '{alertname="HoldfastClock"}', value: 1}]}

  - name: HoldfastMemberClock
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x80'}
      - {series: 'holdfast_member_clock_offset_seconds{job="holdfast",instance="a",member="a"}', values: '10x80'}
      - {series: 'holdfast_member_clock_offset_seconds{job="holdfast",instance="a",member="b"}', values: '-11x80'}
    promql_expr_test:
      - {expr: *firing, eval_time: 9m, exp_samples: []}
      - {expr: *firing, eval_time: 11m, exp_samples: [{labels: '{alertname="HoldfastMemberClock"}', value: 1}]}

  - name: HoldfastTimeHeld
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x80'}
      - {series: 'holdfast_time_held{job="holdfast",instance="a"}', values: '1x80'}
      - {series: 'holdfast_clock_offset_seconds{job="holdfast",instance="a"}', values: '-700000x80'}
    promql_expr_test:
      - {expr: *firing, eval_time: 30s, exp_samples: []}
      - {expr: *firing, eval_time: 11m, exp_samples: [{labels: '{alertname="HoldfastTimeHeld"}', value: 1}]}

  - name: HoldfastQuota
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x80'}
      - {series: 'holdfast_quota_used_ratio{job="holdfast",instance="a"}', values: '0.91x80'}
      - {series: 'holdfast_quota_used_ratio{job="holdfast",instance="b"}', values: '0.91x80'}
    promql_expr_test:
      - {expr: *firing, eval_time: 9m, exp_samples: []}
      - {expr: *firing, eval_time: 11m, exp_samples: [{labels: '{alertname="HoldfastQuota"}', value: 1}]}

  - name: HoldfastTasksWait
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x200'}
      - {series: 'holdfast_tasks_oldest_wait_seconds{job="holdfast",instance="a"}', values: '0+15x200'}
      - {series: 'holdfast_tasks_oldest_wait_seconds{job="holdfast",instance="b"}', values: '0+15x200'}
    promql_expr_test:
      - {expr: *firing, eval_time: 29m, exp_samples: []}
      - {expr: *firing, eval_time: 31m, exp_samples: [{labels: '{alertname="HoldfastTasksWait"}', value: 1}]}

  - name: HoldfastTasksFail, of which each node counts all
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x200'}
      - {series: 'holdfast_tasks_finished_total{job="holdfast",instance="a",outcome="succeeded"}', values: '0+9x200'}
      - {series: 'holdfast_tasks_finished_total{job="holdfast",instance="b",outcome="succeeded"}', values: '0+9x200'}
      - {series: 'holdfast_tasks_finished_total{job="holdfast",instance="a",outcome="failed"}', values: '0+1x200'}
      - {series: 'holdfast_tasks_finished_total{job="holdfast",instance="b",outcome="failed"}', values: '0+1x200'}
    promql_expr_test:
      - {expr: *firing, eval_time: 14m, exp_samples: []}
      - {expr: *firing, eval_time: 40m, exp_samples: [{labels: '{alertname="HoldfastTasksFail"}', value: 1}]}

  - name: a few failed tasks among few are for those who read the list of tasks
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x200'}
      - {series: 'holdfast_tasks_finished_total{job="holdfast",outcome="succeeded"}', values: '0x200'}
      - {series: 'holdfast_tasks_finished_total{job="holdfast",outcome="failed"}', values: '0 1 2 3 4 5 6 7 8 8x191'}
    promql_expr_test:
      - {expr: *firing, eval_time: 14m, exp_samples: []}
      - {expr: *firing, eval_time: 40m, exp_samples: []}

  # The outage begins in minute 5, and ends in minute 15.
  - name: HoldfastProviderOutage, which ends with the outage
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x80'}
      - {series: 'holdfast_task_outage_waits_total{job="holdfast",instance="a"}', values: '0x19 0+30x40 1200x20'}
      - {series: 'holdfast_task_outage_waits_total{job="holdfast",instance="b"}', values: '0x19 0+30x40 1200x20'}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m, exp_samples: []}
      - {expr: *firing, eval_time: 10m30s, exp_samples: [{labels: '{alertname="HoldfastProviderOutage"}', value: 1}]}
      - {expr: *firing, eval_time: 17m30s, exp_samples: []}

  - name: HoldfastProviderOutage at 30 waits in 2 minutes, also if a node restarts
    interval: 1m
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x20'}
      - {series: 'holdfast_task_outage_waits_total{job="holdfast",instance="a"}', values: '0+15x20'}
      - {series: 'holdfast_task_outage_waits_total{job="holdfast",instance="b"}', values: '0+15x5 0+15x14'}
    promql_expr_test:
      - {expr: *firing, eval_time: 8m, exp_samples: [{labels: '{alertname="HoldfastProviderOutage"}', value: 1}]}

  - name: 29 waits for a provider in 2 minutes raise no alert, although each node counts them
    interval: 1m
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x20'}
      - {series: 'holdfast_task_outage_waits_total{job="holdfast",instance="a"}', values: '0+14.5x20'}
      - {series: 'holdfast_task_outage_waits_total{job="holdfast",instance="b"}', values: '0+14.5x20'}
    promql_expr_test:
      - {expr: *firing, eval_time: 20m, exp_samples: []}

  - name: an outage of 2 minutes raises no alert
    interval: 15s
    input_series:
      - {series: 'up{job="holdfast"}', values: '1x40'}
      - {series: 'holdfast_task_outage_waits_total{job="holdfast"}', values: '0+100x8 800x31'}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m30s, exp_samples: []}
