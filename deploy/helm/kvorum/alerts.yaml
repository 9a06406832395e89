# Prometheus alerts for Kvorum. Use one job, or one namespace, per cluster, and put "kvorum" in the job name.
# `critical` needs immediate attention, and `warning` can wait for working hours. `runbook` links to the manual.
# The metrics are described in docs/reference/metrics.md.
groups:
  - name: kvorum
    rules:
      # One series per cluster. A cluster is remembered for a day, because pending pods are not scrape targets.
      # A job that has not answered for a day is recognized by its name. The Prometheus operator names jobs
      # NAMESPACE/MONITOR, so only the part after the slash counts.
      - record: kvorum:cluster
        expr: >-
          group by (job, namespace) (max_over_time(kvorum_controller_active[1d]) or kvorum_disk_state
          or (up{job=~".*kvorum[^/]*"} unless on (job, namespace) max_over_time(up{job=~".*kvorum[^/]*"}[1d]) == 1))

      - alert: KvorumNoLeader
        expr: >-
          (kvorum:cluster unless on (job, namespace) kvorum_controller_active == 1) or absent(kvorum:cluster)
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumnoleader
          summary: "{{ or $labels.job \"Kvorum\" }}: no controller is active, so writes fail"
          description: >-
            Run `kvorumctl status` to find the missing controllers, and start them. Follow
            docs/operations/disaster-recovery.md only if a majority of the disks is permanently lost.

      - alert: KvorumQuorumUnavailable
        expr: kvorum_health_state{area="quorum", state="unavailable"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumquorumunavailable
          summary: "{{ $labels.job }}: too few controllers replicate the log, so writes fail"
          description: >-
            Run `kvorumctl status` to see which controllers are down, behind or out of disk space.

      - alert: KvorumDiskForgot
        # The join adds the node id that the suggested command needs.
        expr: >-
          (kvorum_disk_state{state="forgotten"} == 1) * on (job, namespace, instance) group_left (node_id)
          topk by (job, namespace, instance) (1, kvorum_node_info)
          or on (job, namespace, instance) kvorum_disk_state{state="forgotten"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumdiskforgot
          summary: "{{ $labels.instance }}: the data directory was reformatted, so the controller cannot vote"
          description: >-
            Do not format it again. Mount the original disk, or replace the disk if it is lost.
            {{ if $labels.node_id }}Preview the replacement with
            `kvorumctl quorum replace-disk --node-id {{ $labels.node_id }} --dry-run`.{{ end }}

      - alert: KvorumDirectoryDeleted
        expr: kvorum_data_directory_deleted == 1
        labels: {severity: critical}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumdirectorydeleted
          summary: "{{ $labels.instance }}: the data directory was deleted, so the data is only in memory"
          description: >-
            Do not restart the controller. Run `kvorumctl status` for the command that saves its data.

      - alert: KvorumThreadStuck
        expr: kvorum_stuck_threads > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumthreadstuck
          summary: "{{ $labels.instance }}: a {{ $labels.kind }} thread makes no progress"
          description: >-
            Run `kvorumctl status` for its name. Check the controller's disk and CPU limit, and otherwise restart it.

      - alert: KvorumReadOnly
        expr: kvorum_read_only == 1
        labels: {severity: critical}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumreadonly
          summary: "{{ $labels.job }}: a majority of the controllers is low on disk space, so the metadata cannot grow"
          description: >-
            Enlarge the volumes or delete unrelated files. Never delete anything in `log/` or `snapshots/`. Writes resume
            automatically.

      - alert: KvorumOfflinePartitions
        # The next alert covers exclusive topics.
        expr: kvorum_offline_partitions - kvorum_unassigned_partitions > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumofflinepartitions
          summary: "{{ $labels.job }}: {{ $value }} partitions have no leader"
          description: >-
            Run `kvorumctl partition list --offline` and start the brokers that hold the replicas. If those brokers are
            permanently lost, the runbook describes an unclean election, which can lose data.

      - alert: KvorumUnservedPartitions
        expr: kvorum_service_unserved_partitions > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumunservedpartitions
          summary: "{{ $labels.job }}: {{ $value }} partitions of the exclusive topic {{ $labels.topic }} are not served"
          description: >-
            `kvorumctl status` names the partitions, and tells whether they are parked, lack a node or are not open yet.

      - alert: KvorumNodesCrashing
        # The second part matches a pod that Kubernetes restarts only every five minutes.
        expr: >-
          increase(kvorum_service_crashes_total[15m]) > 3
          or (increase(kvorum_service_crashes_total[30m]) > 3 and increase(kvorum_service_crashes_total[7m]) > 0)
        for: 2m
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumnodescrashing
          summary: "{{ $labels.job }}: the nodes of topic {{ $labels.topic }} keep losing their leases"
          description: >-
            The active controller's log names the nodes. Check their logs and their exit codes.

      - alert: KvorumNoFailureTolerated
        expr: kvorum_quorum_fault_tolerance < 1 and kvorum_raft_voters > 2
        for: 5m
        labels: {severity: critical}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumnofailuretolerated
          summary: "{{ $labels.job }}: one more controller failure will stop writes"
          description: >-
            Postpone all maintenance. Run `kvorumctl status` to find the unhealthy controllers and the fix for each.

      - alert: KvorumControllerDown
        expr: >-
          (up == 0 and on (job, namespace) kvorum:cluster) or kvorum_disk_state{state=~"waiting|unborn|quarantined"} == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumcontrollerdown
          summary: >-
            {{ $labels.instance }} {{ if $labels.state }}is running but cannot vote, because its disk state is
            {{ $labels.state }}{{ else }}is unreachable{{ end }}
          description: >-
            If the controller has stopped, read its exit code and log, and start it. In the state `waiting`, check that
            the disk is mounted. In the state `unborn`, start the other controllers. In the state `quarantined`, it is
            fetching a lost part of its log; check the disk if this persists.

      - alert: KvorumVoterMissing
        # Uses the leader's view, so it covers pending pods and network partitions. The value is the number of missing
        # voters. KvorumControllerDown covers targets that fail their scrape.
        expr: >-
          max by (job, namespace) (floor((kvorum_raft_voters - 1) / 2) - kvorum_raft_failures_tolerated) > 0
          unless on (job, namespace) up == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumvotermissing
          summary: "{{ $labels.job }}: the leader has no contact with {{ $value }} of the voters"
          description: >-
            Run `kvorumctl status` to identify them. On Kubernetes, look for pending pods. If the controllers are
            running, check the network between them.

      - alert: KvorumQuorumDegraded
        # Covers the voters that are in contact with the leader. The two alerts above cover the others.
        expr: kvorum_health_problems{kind=~"voter_address|voter_behind|voter_disk_full"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumquorumdegraded
          summary: "{{ $labels.job }}: {{ $value }} of the voters add no fault tolerance ({{ $labels.kind }})"
          description: >-
            Run `kvorumctl status` to see which voters have an outdated address, are behind or are out of disk space.

      - alert: KvorumStandbyBehind
        expr: kvorum_health_problems{kind="standby_behind"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumstandbybehind
          summary: "{{ $labels.job }}: the standby does not fetch the log, or does not keep up"
          description: >-
            Run `kvorumctl status` for the time since its last fetch. Start it, or check its disk and network.

      - alert: KvorumAuditLinesDropped
        expr: increase(kvorum_log_dropped_lines_total{kind="audit"}[1h]) > 0
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumauditlinesdropped
          summary: "{{ $labels.instance }}: audit lines are missing from the log"
          description: >-
            Check the log collector. The runbook shows how to recover the changes from the history.

      - alert: KvorumDiskFilling
        # The prediction needs at least two hours of data.
        expr: >-
          kvorum_disk_free_bytes < 2 * kvorum_disk_reserve_bytes
          or predict_linear(kvorum_disk_free_bytes[6h], 86400) < kvorum_disk_reserve_bytes
          and kvorum_disk_free_bytes offset 2h > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumdiskfilling
          summary: "{{ $labels.instance }}: free disk space is {{ $value | humanize1024 }}B, or will be within a day"
          description: >-
            Enlarge the volume or delete unrelated files. `kvorum_log_bytes` shows the size of the log, and
            `log-retention-bytes` limits it.

      - alert: KvorumStoreFilling
        expr: kvorum_store_used / kvorum_store_limit >= 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumstorefilling
          summary: "{{ $labels.job }}: the store has used {{ $value | humanizePercentage }} of its limit ({{ $labels.unit }})"
          description: >-
            At the limit, writes that add data fail in all namespaces. Delete entries, or raise the limit.

      - alert: KvorumNamespaceFilling
        expr: kvorum_namespace_used / kvorum_namespace_limit >= 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumnamespacefilling
          summary: >-
            {{ $labels.job }}: namespace '{{ $labels.entry_namespace }}' has used {{ $value | humanizePercentage }}
            of its limit ({{ $labels.unit }})
          description: >-
            At the limit, writes that add data to this namespace fail. Delete entries, or raise the limit.

      - alert: KvorumTenantFilling
        # The health report decides. It has no label for the tenant, so the tenants' own metrics supply the name.
        expr: >-
          max by (job, namespace, tenant) (kvorum_tenant_bytes / kvorum_tenant_max_bytes) >= 0.8
          and on (job, namespace) kvorum_health_problems{kind=~"tenant_filling|tenant_full"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumtenantfilling
          summary: "{{ $labels.job }}: tenant {{ $labels.tenant }} has used {{ $value | humanizePercentage }} of its limit"
          description: >-
            At the limit, writes that grow this tenant fail. Run `kvorumctl tenant list`, and delete keys or raise the limit.

      - alert: KvorumTenantLeasesFilling
        expr: kvorum_health_problems{kind="tenant_leases_filling"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumtenantleasesfilling
          summary: "{{ $labels.job }}: a tenant has used 80% of its leases"
          description: >-
            At the limit, its grants fail. `kvorumctl status` names the tenant.

      - alert: KvorumTenantCaEnds
        expr: min by (job, namespace, tenant) (kvorum_tenant_client_ca_expiry_seconds) < 7 * 86400
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumtenantcaends
          summary: "{{ $labels.job }}: a client CA of tenant {{ $labels.tenant }} expires within a week"
          description: >-
            Its clients are refused from then on. Add the next CA to the tenant before that.

      - alert: KvorumTenantImportUnfinished
        expr: kvorum_health_problems{kind="tenant_importing"} > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumtenantimportunfinished
          summary: "{{ $labels.job }}: a tenant does not serve, because its import has not finished"
          description: >-
            `kvorumctl status` names the tenant. If the import was interrupted, repeat it.

      - alert: KvorumMemoryFilling
        expr: max by (job, namespace) (kvorum_memory_keys_bytes / kvorum_memory_capacity_bytes) >= 0.75
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorummemoryfilling
          summary: "{{ $labels.job }}: keys use {{ $value | humanizePercentage }} of the controllers' memory for data"
          description: >-
            From 90%, tenants cannot add keys. Run `kvorumctl tenant list`, and delete keys or add memory.

      - alert: KvorumTenantHistoryShort
        # The leader compacts a full history to 90% of its limit. A smaller one is short because it is new, or because a
        # client has compacted it.
        expr: >-
          max by (job, namespace, tenant) (kvorum_tenant_oldest_change_age_seconds) < 300
          and max by (job, namespace, tenant) (kvorum_tenant_history_bytes / kvorum_tenant_max_history_bytes) >= 0.8
          and on (job, namespace) kvorum_health_problems{kind="tenant_history_short"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumtenanthistoryshort
          summary: "{{ $labels.job }}: tenant {{ $labels.tenant }} keeps only {{ $value | humanizeDuration }} of history"
          description: >-
            Paged lists and slow watches can fail as compacted, and Kubernetes needs five minutes. Raise the tenant's
            `--max-history-bytes`.

      - alert: KvorumFsyncSlow
        expr: >-
          histogram_quantile(0.99, sum by (le, job, namespace, instance)
          (rate(kvorum_fsync_duration_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumfsyncslow
          summary: "{{ $labels.instance }}: the 99th percentile of fsync latency is {{ $value | humanizeDuration }}"
          description: >-
            Look for other processes that use the disk, and for I/O errors in the kernel log. If
            `kvorumctl quorum describe` shows this controller as the leader, transfer leadership to another voter.

      - alert: KvorumCommitSlow
        expr: >-
          histogram_quantile(0.99, sum by (le, job, namespace)
          (rate(kvorum_commit_duration_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumcommitslow
          summary: "{{ $labels.job }}: the 99th percentile of commit latency is {{ $value | humanizeDuration }}"
          description: >-
            Resolve KvorumFsyncSlow first if it is firing. Otherwise, find the slow followers with
            `kvorum_follower_lag_records`, and check their CPU and network.

      - alert: KvorumLeaderUnsteady
        expr: max by (job, namespace) (increase(kvorum_leader_changes_total[15m])) > 3
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumleaderunsteady
          summary: "{{ $labels.job }}: {{ $value | humanize }} leader elections in 15 minutes"
          description: >-
            Search the controllers' logs. `leadership_given_up` points to a stalled disk or process, and
            `check_quorum_failed` points to the network.

      - alert: KvorumBrokersFenced
        expr: kvorum_brokers{state="fenced"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumbrokersfenced
          summary: "{{ $labels.job }}: {{ $value }} registered brokers are fenced"
          description: >-
            `kvorumctl broker list` identifies them, and `kvorumctl broker lag` shows any record that they rejected. Start
            them, or drain or unregister those that are no longer needed.

      - alert: KvorumBrokersLagging
        expr: kvorum_brokers_lagging > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumbrokerslagging
          summary: "{{ $labels.job }}: {{ $value }} brokers are serving outdated metadata"
          description: >-
            `kvorumctl broker lag` identifies them. Check their logs and their connections to the controllers.

      - alert: KvorumBrokersHeldBack
        expr: kvorum_health_problems{kind=~"awaits_resume|unfencing_disabled"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumbrokersheldback
          summary: "{{ $labels.job }}: brokers stay fenced until the cluster is resumed"
          description: >-
            A restore or a user has set `broker.unfence.enable` to false. Run `kvorumctl status` for the next step.

      - alert: KvorumUnderReplicated
        expr: kvorum_under_replicated_partitions > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumunderreplicated
          summary: "{{ $labels.job }}: {{ $value }} partitions are under-replicated"
          description: >-
            Run `kvorumctl partition list --under-replicated` and start the missing brokers. If they are all running, check
            the disks and network of those that are out of sync.

      - alert: KvorumBalancingStuck
        expr: kvorum_balance_state{state="blocked"} == 1 or kvorum_balance_stalled_moves > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumbalancingstuck
          summary: "{{ $labels.job }}: balancing is blocked, or its moves make no progress"
          description: >-
            Run `kvorumctl balance status`, which names each problem and its remedy.

      - alert: KvorumHealingLacksSizes
        expr: kvorum_balance_unsized_brokers > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumhealinglackssizes
          summary: "{{ $labels.job }}: healing is on, but the sizes of {{ $value }} brokers are unknown"
          description: >-
            Healing cannot copy replicas to these brokers. Run `kvorumctl balance status` for the reason.

      - alert: KvorumRequestsFail
        expr: >-
          sum by (job, namespace, method, code)
          (rate(kvorum_requests_total{code=~"RESOURCE_EXHAUSTED|INTERNAL|DATA_LOSS"}[5m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumrequestsfail
          summary: "{{ $labels.job }}: {{ $value | humanize }} {{ $labels.method }} calls per second fail with {{ $labels.code }}"
          description: >-
            The client's error gives the reason. For CLASS_SHED, find the client that overloads the controller. For
            DISK_SPACE_LOW, free disk space. For INTERNAL or DATA_LOSS, run `kvorumctl bundle bundle.txt` and report a bug.

      - alert: KvorumKafkaConnectionErrors
        # The window spans the restart backoff of a failing broker. It is shorter than `for`, so one burst does not fire.
        expr: sum by (job, namespace) (increase(kvorum_kafka_connection_errors_total[10m])) > 0
        for: 20m
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumkafkaconnectionerrors
          summary: "{{ $labels.job }}: connections to the Kafka listener keep failing"
          description: >-
            A Kafka broker is probably misconfigured. The controllers log each cause under the component `kafka`. Run
            `kvorumctl broker list` to see which brokers have registered.

      - alert: KvorumBackupOld
        expr: time() - max by (job, namespace) (max_over_time(kvorum_backup_timestamp_seconds[7d])) > 93600
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumbackupold
          summary: "{{ $labels.job }}: no backup has completed in the last 26 hours"
          description: >-
            Save one now with `kvorumctl backup save kvorum.backup`, then find out why the backup timer or job failed.

      - alert: KvorumCertificateEnds
        # Automatic renewal usually happens when a third or more of the lifetime is left, so short-lived certificates
        # fire only if it is overdue.
        expr: >-
          kvorum_tls_certificate_expiry_seconds < clamp_max(kvorum_tls_certificate_lifetime_seconds / 4, 7 * 86400)
          or (kvorum_tls_files_valid == 0 and max_over_time(kvorum_tls_files_valid[55m]) == 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumcertificateends
          summary: >-
            {{ $labels.instance }}: {{ if $labels.of }}a certificate ({{ $labels.of }}, {{ $labels.listener }} listener)
            expires in {{ $value | humanizeDuration }}{{ else }}the TLS files are invalid{{ end }}
          description: >-
            Replace the certificate files; no restart is needed. `own` and `intermediate` are in the controller's chain, `ca`
            is a trusted CA, `crl` is a revocation list, and `client` is in a connected client's chain. Connections close when
            their certificate expires. If the files are invalid, the log gives the reason.
