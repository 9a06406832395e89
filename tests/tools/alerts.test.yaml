# Each alert of deploy/prometheus/kvorum.rules.yaml, once firing and once not yet. `promtool test rules` runs this; the
# expected values are of all alerts that fire at that moment.
rule_files: [../../deploy/prometheus/kvorum.rules.yaml]
evaluation_interval: 1m
tests:
  - name: nobody leads, while one of two controllers is down
    interval: 1m
    input_series:
      - {series: 'up{job="kvorum",instance="a"}', values: '1+0x10'}
      - {series: 'kvorum_controller_active{job="kvorum",instance="a"}', values: '1+0x4 0+0x5'}
      - {series: 'up{job="kvorum",instance="b"}', values: '0+0x10'}
    promql_expr_test:
      - {expr: &firing 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 5m, exp_samples: []}
      - expr: *firing
        eval_time: 7m
        exp_samples: [{labels: '{alertname="KvorumNoLeader"}', value: 1}]

  - name: no controller is scraped at all
    interval: 1m
    input_series: []
    promql_expr_test:
      - expr: *firing
        eval_time: 2m
        exp_samples: [{labels: '{alertname="KvorumNoLeader"}', value: 1}]

  - name: a disk is not what it was
    interval: 1m
    input_series:
      - &up {series: 'up{job="kvorum",instance="a"}', values: '1+0x600'}
      - &active {series: 'kvorum_controller_active{job="kvorum",instance="a"}', values: '1+0x600'}
      - {series: 'kvorum_disk_state{job="kvorum",instance="b",state="forgotten"}', values: '0+0x4 1+0x20'}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m, exp_samples: []}
      - expr: *firing
        eval_time: 7m
        exp_samples: [{labels: '{alertname="KvorumDiskForgot"}', value: 1}]

  - name: a majority has no room
    interval: 1m
    input_series:
      - *up
      - *active
      - {series: 'kvorum_read_only{job="kvorum",instance="a"}', values: '0+0x4 1+0x20'}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m, exp_samples: []}
      - expr: *firing
        eval_time: 5m
        exp_samples: [{labels: '{alertname="KvorumReadOnly"}', value: 1}]

  - name: partitions lose their leaders, then only replicas
    interval: 1m
    input_series:
      - *up
      - *active
      - {series: 'kvorum_offline_partitions{job="kvorum",instance="a"}', values: '0+0x4 7+0x5 0+0x20'}
      - {series: 'kvorum_unassigned_partitions{job="kvorum",instance="a"}', values: '0+0x31'}
      - {series: 'kvorum_under_replicated_partitions{job="kvorum",instance="a"}', values: '0+0x4 7+0x30'}
    promql_expr_test:
      - {expr: *firing, eval_time: 6m, exp_samples: []}
      - expr: *firing
        eval_time: 8m
        exp_samples: [{labels: '{alertname="KvorumOfflinePartitions"}', value: 1}]
      - expr: *firing
        eval_time: 25m
        exp_samples: [{labels: '{alertname="KvorumUnderReplicated"}', value: 1}]

  - name: a node does not open its partitions
    interval: 1m
    input_series:
      - *up
      - *active
      - {series: 'kvorum_service_unserved_partitions{job="kvorum",instance="a",topic="carts"}', values: '0+0x4 2+0x10'}
    promql_expr_test:
      - {expr: *firing, eval_time: 6m, exp_samples: []}
      - expr: *firing
        eval_time: 8m
        exp_samples: [{labels: '{alertname="KvorumUnservedPartitions"}', value: 1}]

  - name: a shard crashes its nodes and is parked
    interval: 1m
    input_series:
      - *up
      - *active
      - {series: 'kvorum_offline_partitions{job="kvorum",instance="a"}', values: '0+0x4 1+0x30'}
      - {series: 'kvorum_unassigned_partitions{job="kvorum",instance="a"}', values: '0+0x4 1+0x30'}
      - {series: 'kvorum_unserved_partitions{job="kvorum",instance="a"}', values: '0+0x4 1+0x30'}
      - {series: 'kvorum_service_unserved_partitions{job="kvorum",instance="a",topic="carts"}', values: '0+0x4 1+0x30'}
      - {series: 'kvorum_service_unserved_partitions{job="kvorum",instance="a",topic="jobs"}', values: '0+0x35'}
      - {series: 'kvorum_service_crashes_total{job="kvorum",instance="a",topic="carts"}', values: '0+0x4 5+0x30'}
    promql_expr_test:
      - {expr: *firing, eval_time: 6m, exp_samples: []}
      - expr: count by (alertname, topic) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="KvorumNodesCrashing",topic="carts"}', value: 1}
          - {labels: '{alertname="KvorumUnservedPartitions",topic="carts"}', value: 1}
      - expr: *firing
        eval_time: 25m
        exp_samples: [{labels: '{alertname="KvorumUnservedPartitions"}', value: 1}]

  - name: a pod in back-off crashes every six minutes
    interval: 1m
    input_series:
      - *up
      - *active
      - series: 'kvorum_service_crashes_total{job="kvorum",instance="a",topic="carts"}'
        values: '0x5 1x5 2x5 3x5 4x5 5x5 6x5 7x5'
    promql_expr_test:
      - expr: min_over_time((count(ALERTS{alertname="KvorumNodesCrashing",alertstate="firing"}) or vector(0))[10m:1m])
        eval_time: 42m
        exp_samples: [{labels: '{}', value: 1}]

  - name: balancing is blocked
    interval: 1m
    input_series:
      - *up
      - *active
      - {series: 'kvorum_balance_state{job="kvorum",instance="a",state="blocked"}', values: '0+0x4 1+0x30'}
    promql_expr_test:
      - {expr: *firing, eval_time: 15m, exp_samples: []}
      - expr: *firing
        eval_time: 25m
        exp_samples: [{labels: '{alertname="KvorumBalancingStuck"}', value: 1}]

  - name: healing cannot read sizes
    interval: 1m
    input_series:
      - *up
      - *active
      - {series: 'kvorum_balance_unsized_brokers{job="kvorum",instance="a"}', values: '0+0x4 1+0x30'}
    promql_expr_test:
      - {expr: *firing, eval_time: 15m, exp_samples: []}
      - expr: *firing
        eval_time: 25m
        exp_samples: [{labels: '{alertname="KvorumHealingLacksSizes"}', value: 1}]

  - name: one of three controllers is down, and one of one is up
    interval: 1m
    input_series:
      - *up
      - *active
      - {series: 'up{job="kvorum",instance="b"}', values: '1+0x4 0+0x20'}
      - {series: 'kvorum_raft_voters{job="kvorum",instance="a"}', values: '3+0x30'}
      - {series: 'kvorum_quorum_fault_tolerance{job="kvorum",instance="a"}', values: '1+0x4 0+0x20'}
      - {series: 'kvorum_raft_voters{job="kvorum-dev",instance="c"}', values: '1+0x30'}
      - {series: 'kvorum_quorum_fault_tolerance{job="kvorum-dev",instance="c"}', values: '0+0x30'}
    promql_expr_test:
      - {expr: *firing, eval_time: 9m, exp_samples: []}
      - expr: *firing
        eval_time: 11m
        exp_samples: [{labels: '{alertname="KvorumNoFailureTolerated"}', value: 1}]
      - expr: *firing
        eval_time: 16m
        exp_samples:
          - {labels: '{alertname="KvorumNoFailureTolerated"}', value: 1}
          - {labels: '{alertname="KvorumControllerDown"}', value: 1}

  - name: two controllers run, and do not vote
    interval: 1m
    input_series:
      - *up
      - *active
      - {series: 'kvorum_disk_state{job="kvorum",instance="b",state="waiting"}', values: '1+0x20'}
      - {series: 'kvorum_disk_state{job="kvorum",instance="c",state="quarantined"}', values: '1+0x20'}
      - {series: 'kvorum_disk_state{job="kvorum",instance="a",state="sound"}', values: '1+0x20'}
    promql_expr_test:
      - {expr: *firing, eval_time: 9m, exp_samples: []}
      - expr: *firing
        eval_time: 11m
        exp_samples: [{labels: '{alertname="KvorumControllerDown"}', value: 2}]

  - name: one disk is low, one will be within a day, and one has only just begun
    interval: 1m
    input_series:
      - *up
      - *active
      - {series: 'kvorum_disk_reserve_bytes{job="kvorum",instance="a"}', values: '10+0x600'}
      - {series: 'kvorum_disk_free_bytes{job="kvorum",instance="a"}', values: '25+0x300 19+0x300'}
      - {series: 'kvorum_disk_reserve_bytes{job="kvorum",instance="b"}', values: '10+0x600'}
      - {series: 'kvorum_disk_free_bytes{job="kvorum",instance="b"}', values: '1000-1x600'}
    promql_expr_test:
      - {expr: *firing, eval_time: 100m, exp_samples: []}
      - expr: *firing
        eval_time: 150m
        exp_samples: [{labels: '{alertname="KvorumDiskFilling"}', value: 1}]
      - expr: *firing
        eval_time: 350m
        exp_samples: [{labels: '{alertname="KvorumDiskFilling"}', value: 2}]

  - name: a namespace fills up, and then the store
    interval: 1m
    input_series:
      - *up
      - *active
      - {series: 'kvorum_namespace_used{job="kvorum",entry_namespace="app",unit="bytes"}', values: '70+1x40'}
      - {series: 'kvorum_namespace_limit{job="kvorum",entry_namespace="app",unit="bytes"}', values: '100+0x40'}
      - {series: 'kvorum_store_used{job="kvorum",unit="bytes"}', values: '140+1x40'}
      - {series: 'kvorum_store_limit{job="kvorum",unit="bytes"}', values: '200+0x40'}
    promql_expr_test:
      - {expr: *firing, eval_time: 14m, exp_samples: []}
      - expr: *firing
        eval_time: 16m
        exp_samples: [{labels: '{alertname="KvorumNamespaceFilling"}', value: 1}]
      - expr: *firing
        eval_time: 26m
        exp_samples:
          - {labels: '{alertname="KvorumNamespaceFilling"}', value: 1}
          - {labels: '{alertname="KvorumStoreFilling"}', value: 1}

  - name: a tenant fills up, which two controllers report
    interval: 1m
    input_series:
      - *up
      - *active
      - {series: 'kvorum_tenant_bytes{job="kvorum",instance="a",tenant="app"}', values: '70+1x20'}
      - {series: 'kvorum_tenant_bytes{job="kvorum",instance="b",tenant="app"}', values: '70+1x20'}
      - {series: 'kvorum_tenant_bytes{job="kvorum",instance="a",tenant="idle"}', values: '70+0x20'}
      - {series: 'kvorum_tenant_max_bytes{job="kvorum",instance="a",tenant="app"}', values: '100+0x20'}
      - {series: 'kvorum_tenant_max_bytes{job="kvorum",instance="b",tenant="app"}', values: '100+0x20'}
      - {series: 'kvorum_tenant_max_bytes{job="kvorum",instance="a",tenant="idle"}', values: '100+0x20'}
      - {series: 'kvorum_health_problems{job="kvorum",instance="a",kind="tenant_filling"}', values: '0+0x12 1+0x2 0+0x4'}
      - {series: 'kvorum_health_problems{job="kvorum",instance="a",kind="tenant_full"}', values: '0+0x15 1+0x4'}
    promql_expr_test:
      - {expr: *firing, eval_time: 17m, exp_samples: []}
      - expr: *firing
        eval_time: 19m
        exp_samples: [{labels: '{alertname="KvorumTenantFilling"}', value: 1}]

  - name: the limit cuts one tenant's history, while another compacts its own and a controller has just restarted
    interval: 1m
    input_series:
      - *up
      - *active
      - {series: 'kvorum_tenant_oldest_change_age_seconds{job="kvorum",instance="a",tenant="busy"}', values: '900+0x9 200+0x20'}
      - {series: 'kvorum_tenant_oldest_change_age_seconds{job="kvorum",instance="b",tenant="busy"}', values: '10+0x30'}
      - {series: 'kvorum_tenant_history_bytes{job="kvorum",instance="a",tenant="busy"}', values: '92+0x30'}
      - {series: 'kvorum_tenant_max_history_bytes{job="kvorum",instance="a",tenant="busy"}', values: '100+0x30'}
      - {series: 'kvorum_tenant_oldest_change_age_seconds{job="kvorum",instance="a",tenant="tidy"}', values: '60+0x30'}
      - {series: 'kvorum_tenant_history_bytes{job="kvorum",instance="a",tenant="tidy"}', values: '5+0x30'}
      - {series: 'kvorum_tenant_max_history_bytes{job="kvorum",instance="a",tenant="tidy"}', values: '100+0x30'}
      - {series: 'kvorum_health_problems{job="kvorum",instance="a",kind="tenant_history_short"}', values: '0+0x12 1+0x17'}
    promql_expr_test:
      - {expr: *firing, eval_time: 22m, exp_samples: []}
      - expr: *firing
        eval_time: 24m
        exp_samples: [{labels: '{alertname="KvorumTenantHistoryShort"}', value: 1}]

  - name: keys fill the memory
    interval: 1m
    input_series:
      - *up
      - *active
      - {series: 'kvorum_memory_keys_bytes{job="kvorum",instance="a"}', values: '70+0x9 80+0x20'}
      - {series: 'kvorum_memory_capacity_bytes{job="kvorum",instance="a"}', values: '100+0x30'}
    promql_expr_test:
      - {expr: *firing, eval_time: 14m, exp_samples: []}
      - expr: *firing
        eval_time: 16m
        exp_samples: [{labels: '{alertname="KvorumMemoryFilling"}', value: 1}]

  - name: a disk becomes slow, then all of them
    interval: 1m
    input_series:
      - *up
      - *active
      - {series: 'kvorum_fsync_duration_seconds_bucket{job="kvorum",instance="a",le="0.1"}', values: '0+100x60'}
      - {series: 'kvorum_fsync_duration_seconds_bucket{job="kvorum",instance="a",le="0.25"}', values: '0+102x60'}
      - {series: 'kvorum_fsync_duration_seconds_bucket{job="kvorum",instance="a",le="+Inf"}', values: '0+102x60'}
      - {series: 'kvorum_fsync_duration_seconds_bucket{job="kvorum",instance="b",le="0.1"}', values: '0+100x60'}
      - {series: 'kvorum_fsync_duration_seconds_bucket{job="kvorum",instance="b",le="+Inf"}', values: '0+100x60'}
      - {series: 'kvorum_commit_duration_seconds_bucket{job="kvorum",instance="a",le="0.5"}', values: '0+100x30 3000+90x30'}
      - {series: 'kvorum_commit_duration_seconds_bucket{job="kvorum",instance="a",le="1"}', values: '0+100x60'}
      - {series: 'kvorum_commit_duration_seconds_bucket{job="kvorum",instance="a",le="+Inf"}', values: '0+100x60'}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m, exp_samples: []}
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="KvorumFsyncSlow"}', value: 1}]
      - expr: *firing
        eval_time: 50m
        exp_samples:
          - {labels: '{alertname="KvorumFsyncSlow"}', value: 1}
          - {labels: '{alertname="KvorumCommitSlow"}', value: 1}

  - name: one election is as it should be, five are not
    interval: 1m
    input_series:
      - *up
      - *active
      - {series: 'kvorum_leader_changes_total{job="kvorum",instance="a"}', values: '0+0x20 1+0x20 2 3 4 5 6+0x20'}
    promql_expr_test:
      - {expr: *firing, eval_time: 30m, exp_samples: []}
      - expr: *firing
        eval_time: 48m
        exp_samples: [{labels: '{alertname="KvorumLeaderUnsteady"}', value: 1}]

  - name: a broker is fenced, another one was drained
    interval: 1m
    input_series:
      - *up
      - *active
      - {series: 'kvorum_brokers{job="kvorum",instance="a",state="drained"}', values: '1+0x60'}
      - {series: 'kvorum_brokers{job="kvorum",instance="a",state="fenced"}', values: '0+0x20 1+0x40'}
    promql_expr_test:
      - {expr: *firing, eval_time: 29m, exp_samples: []}
      - expr: *firing
        eval_time: 32m
        exp_samples: [{labels: '{alertname="KvorumBrokersFenced"}', value: 1}]

  - name: requests fail for what the callers did not do
    interval: 1m
    input_series:
      - *up
      - *active
      - {series: 'kvorum_requests_total{job="kvorum",instance="a",method="Put",code="NOT_FOUND"}', values: '0+600x60'}
      - {series: 'kvorum_requests_total{job="kvorum",instance="a",method="Put",code="INTERNAL"}', values: '0+0x20 0+90x40'}
    promql_expr_test:
      - {expr: *firing, eval_time: 20m, exp_samples: []}
      - expr: *firing
        eval_time: 35m
        exp_samples: [{labels: '{alertname="KvorumRequestsFail"}', value: 1}]

  - name: one cluster was backed up when this began, the other never
    interval: 1h
    input_series:
      - {series: 'up{job="kvorum",instance="a"}', values: '1+0x60'}
      - {series: 'kvorum_controller_active{job="kvorum",instance="a"}', values: '1+0x60'}
      - {series: 'kvorum_backup_timestamp_seconds{job="kvorum",instance="a"}', values: '1+0x60'}
    promql_expr_test:
      - {expr: *firing, eval_time: 26h, exp_samples: []}
      - expr: *firing
        eval_time: 27h
        exp_samples: [{labels: '{alertname="KvorumBackupOld"}', value: 1}]

  - name: a long-lived certificate fires seven days before it expires
    interval: 5m
    input_series:
      - {series: 'up{job="kvorum",instance="a"}', values: '1+0x600'}
      - {series: 'kvorum_controller_active{job="kvorum",instance="a"}', values: '1+0x600'}
      - {series: 'kvorum_tls_certificate_expiry_seconds{job="kvorum",instance="a",of="own"}', values: '606300-300x40'}
      - {series: 'kvorum_tls_certificate_lifetime_seconds{job="kvorum",instance="a",of="own"}', values: '7776000+0x40'}
    promql_expr_test:
      - {expr: *firing, eval_time: 25m, exp_samples: []}
      - expr: *firing
        eval_time: 40m
        exp_samples: [{labels: '{alertname="KvorumCertificateEnds"}', value: 1}]

  - name: a one-hour certificate is renewed twice, then fires before it expires and stays firing
    interval: 1m
    input_series:
      - *up
      - *active
      - series: 'kvorum_tls_certificate_expiry_seconds{job="kvorum",instance="a",of="own"}'
        values: '3600-60x39 3600-60x39 3600-60x100'
      - {series: 'kvorum_tls_certificate_lifetime_seconds{job="kvorum",instance="a",of="own"}', values: '3600+0x180'}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS[3h])', eval_time: 120m, exp_samples: []}
      - expr: *firing
        eval_time: 132m
        exp_samples: [{labels: '{alertname="KvorumCertificateEnds"}', value: 1}]
      - expr: *firing
        eval_time: 170m
        exp_samples: [{labels: '{alertname="KvorumCertificateEnds"}', value: 1}]

  - name: a fresh one-day certificate that replaces a long-lived one does not fire
    interval: 1m
    input_series:
      - *up
      - *active
      - series: 'kvorum_tls_certificate_expiry_seconds{job="kvorum",instance="a",of="own"}'
        values: '7776000-60x9 86400-60x30'
      - series: 'kvorum_tls_certificate_lifetime_seconds{job="kvorum",instance="a",of="own"}'
        values: '7776000+0x9 86400+0x30'
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS[1h])', eval_time: 40m, exp_samples: []}

  - name: the TLS files are invalid for an hour
    interval: 1m
    input_series:
      - *up
      - *active
      - {series: 'kvorum_tls_files_valid{job="kvorum",instance="b"}', values: '1+0x10 0+0x100'}
    promql_expr_test:
      - {expr: *firing, eval_time: 60m, exp_samples: []}
      - expr: *firing
        eval_time: 75m
        exp_samples: [{labels: '{alertname="KvorumCertificateEnds"}', value: 1}]

  - name: other jobs with kvorum in their name or namespace are ignored
    interval: 1m
    input_series:
      - *up
      - *active
      - {series: 'up{job="kvorum/brokers",namespace="kvorum",instance="b"}', values: '0+0x30'}
      - {series: 'up{job="kvorum/kvorum-exporter",namespace="kvorum",instance="c"}', values: '1+0x5 0+0x25'}
    promql_expr_test:
      - {expr: *firing, eval_time: 30m, exp_samples: []}

  - name: beside a healthy cluster, one has only pending pods and one has never answered
    interval: 1m
    input_series:
      - *up
      - *active
      - {series: 'up{job="b/kvorum",namespace="b",instance="b"}', values: '1+0x5 stale'}
      - {series: 'kvorum_controller_active{job="b/kvorum",namespace="b",instance="b"}', values: '1+0x5 stale'}
      - {series: 'up{job="kvorum-prod",instance="c"}', values: '0+0x60'}
    promql_expr_test:
      - expr: 'count by (job) (ALERTS{alertname="KvorumNoLeader",alertstate="firing"})'
        eval_time: 60m
        exp_samples: [{labels: '{job="b/kvorum"}', value: 1}, {labels: '{job="kvorum-prod"}', value: 1}]

  - name: one of five pods is pending across a leader change, then a second one
    interval: 1m
    input_series:
      - *up
      - *active
      - {series: 'kvorum_raft_voters{job="kvorum",instance="a"}', values: '5+0x60'}
      - {series: 'kvorum_raft_voters{job="kvorum",instance="b"}', values: '5+0x60'}
      - {series: 'kvorum_raft_failures_tolerated{job="kvorum",instance="a"}', values: '2+0x19 1+0x4 stale'}
      - {series: 'kvorum_raft_failures_tolerated{job="kvorum",instance="b"}', values: '_x25 1+0x14 0+0x20'}
      - {series: 'kvorum_quorum_fault_tolerance{job="kvorum",instance="b"}', values: '_x25 1+0x14 0+0x20'}
      - {series: 'kvorum_raft_voters{job="kvorum-even",instance="c"}', values: '4+0x60'}
      - {series: 'kvorum_raft_failures_tolerated{job="kvorum-even",instance="c"}', values: '1+0x60'}
    promql_expr_test:
      - {expr: *firing, eval_time: 29m, exp_samples: []}
      - expr: *firing
        eval_time: 31m
        exp_samples: [{labels: '{alertname="KvorumVoterMissing"}', value: 1}]
      - expr: *firing
        eval_time: 50m
        exp_samples:
          - {labels: '{alertname="KvorumVoterMissing"}', value: 1}
          - {labels: '{alertname="KvorumNoFailureTolerated"}', value: 1}

  - name: one burst of Kafka connection errors, then a broker that fails every five minutes
    interval: 5m
    input_series:
      - *up
      - *active
      - {series: 'kvorum_kafka_connection_errors_total{job="kvorum",instance="a"}', values: '0 0 500+0x9 501+1x20'}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[2h])', eval_time: 75m, exp_samples: []}
      - expr: *firing
        eval_time: 100m
        exp_samples: [{labels: '{alertname="KvorumKafkaConnectionErrors"}', value: 1}]

  - name: the leader is active, but too few voters replicate
    interval: 1m
    input_series:
      - *up
      - *active
      - {series: 'kvorum_health_state{job="kvorum",instance="a",area="quorum",state="unavailable"}', values: '0+0x4 1+0x30'}
      - {series: 'kvorum_health_state{job="kvorum",instance="a",area="data_plane",state="unavailable"}', values: '1+0x30'}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m, exp_samples: []}
      - expr: *firing
        eval_time: 7m
        exp_samples:
          - {labels: '{alertname="KvorumQuorumUnavailable"}', value: 1}

  - name: a voter has moved and still fetches
    interval: 1m
    input_series:
      - *up
      - *active
      - {series: 'kvorum_health_problems{job="kvorum",instance="a",kind="voter_address"}', values: '0+0x4 1+0x30'}
      - {series: 'kvorum_quorum_fault_tolerance{job="kvorum",instance="a"}', values: '1+0x4 0+0x30'}
      - {series: 'kvorum_raft_failures_tolerated{job="kvorum",instance="a"}', values: '1+0x35'}
      - {series: 'kvorum_raft_voters{job="kvorum",instance="a"}', values: '3+0x35'}
    promql_expr_test:
      - {expr: *firing, eval_time: 9m, exp_samples: []}
      - expr: *firing
        eval_time: 16m
        exp_samples:
          - {labels: '{alertname="KvorumQuorumDegraded"}', value: 1}
          - {labels: '{alertname="KvorumNoFailureTolerated"}', value: 1}

  - name: a broker lags
    interval: 1m
    input_series:
      - *up
      - *active
      - {series: 'kvorum_brokers_lagging{job="kvorum",instance="a"}', values: '0+0x4 1+0x30'}
    promql_expr_test:
      - {expr: *firing, eval_time: 6m, exp_samples: []}
      - expr: *firing
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="KvorumBrokersLagging"}', value: 1}

  - name: one tenant runs out of leases, and the import of another does not finish
    interval: 1m
    input_series:
      - *up
      - *active
      - {series: 'kvorum_health_problems{job="kvorum",instance="a",kind="tenant_leases_filling"}', values: '0+0x4 1+0x30'}
      - {series: 'kvorum_health_problems{job="kvorum",instance="a",kind="tenant_importing"}', values: '0+0x4 1+0x30'}
      - {series: 'kvorum_tenant_client_ca_expiry_seconds{job="kvorum",instance="a",tenant="kube"}', values: '605100-60x35'}
    promql_expr_test:
      - {expr: *firing, eval_time: 9m, exp_samples: []}
      - expr: *firing
        eval_time: 16m
        exp_samples:
          - {labels: '{alertname="KvorumTenantLeasesFilling"}', value: 1}
          - {labels: '{alertname="KvorumTenantImportUnfinished"}', value: 1}
          - {labels: '{alertname="KvorumTenantCaEnds"}', value: 1}

  - name: a restored cluster is not resumed
    interval: 1m
    input_series:
      - *up
      - *active
      - {series: 'kvorum_health_problems{job="kvorum",instance="a",kind="awaits_resume"}', values: '0+0x4 1+0x30'}
    promql_expr_test:
      - {expr: *firing, eval_time: 14m, exp_samples: []}
      - expr: *firing
        eval_time: 16m
        exp_samples:
          - {labels: '{alertname="KvorumBrokersHeldBack"}', value: 1}

  - name: a directory is deleted, a loop is stuck, audit lines are lost and the standby is silent
    interval: 1m
    input_series:
      - *up
      - *active
      - {series: 'kvorum_data_directory_deleted{job="kvorum",instance="b"}', values: '0+0x4 1+0x30'}
      - {series: 'kvorum_stuck_threads{job="kvorum",instance="a",kind="loop"}', values: '0+0x4 1+0x30'}
      - {series: 'kvorum_log_dropped_lines_total{job="kvorum",instance="a",kind="audit"}', values: '0+0x4 1+0x30'}
      - {series: 'kvorum_log_dropped_lines_total{job="kvorum",instance="a",kind="other"}', values: '0+9x35'}
      - {series: 'kvorum_health_problems{job="kvorum",instance="a",kind="standby_behind"}', values: '0+0x4 1+0x30'}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m, exp_samples: []}
      - expr: *firing
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="KvorumDirectoryDeleted"}', value: 1}
          - {labels: '{alertname="KvorumThreadStuck"}', value: 1}
          - {labels: '{alertname="KvorumAuditLinesDropped"}', value: 1}
          - {labels: '{alertname="KvorumStandbyBehind"}', value: 1}
