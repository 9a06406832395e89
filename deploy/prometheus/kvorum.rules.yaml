# Alerts for Prometheus. They expect a job whose name contains "kvorum", and one job, or one namespace, for each
# cluster. `critical` wants somebody now, `warning` in working hours. `runbook` is where the manual has the commands.
# What each metric means: docs/reference/metrics.md.
groups:
  - name: kvorum
    rules:
      - alert: KvorumNoLeader
        # A controller that is down says 0, too, and a list of targets that is empty says something else than nothing.
        expr: >-
          max by (job, namespace) (kvorum_controller_active or up{job=~".*kvorum.*"} * 0) < 1
          or absent(up{job=~".*kvorum.*"})
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumnoleader
          summary: "{{ $labels.job }}: no controller is active, so nothing can be written"
          description: >-
            `kvorumctl status` names the controllers that are missing: start them. Only if the disks of a majority are
            gone for good, follow docs/operations/disaster-recovery.md.

      - alert: KvorumDiskForgot
        expr: kvorum_disk_state{state="forgotten"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumdiskforgot
          summary: "{{ $labels.instance }}: its disk is empty, and an earlier one had its identity"
          description: >-
            Do not format it again. The other controllers go on without it. Mount the earlier disk; if that is lost, run
            `kvorumctl quorum replace-disk --node-id N`.

      - alert: KvorumReadOnly
        expr: kvorum_read_only == 1
        labels: {severity: critical}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumreadonly
          summary: "{{ $labels.job }}: a majority of the controllers has too little disk space, so the metadata can't grow"
          description: >-
            Delete what is not Kvorum's from their disks, or enlarge the volumes; nothing below `log/` or `snapshots/`.
            Writes come back by themselves.

      - alert: KvorumOfflinePartitions
        expr: kvorum_offline_partitions > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumofflinepartitions
          summary: "{{ $labels.job }}: {{ $value }} partitions have no leader"
          description: >-
            `kvorumctl partition list --offline` names them and their replicas: start those brokers. If they are gone for
            good, `kvorumctl partition elect TOPIC --unclean` takes another replica and loses what that one lacks.

      - alert: KvorumNoFailureTolerated
        expr: kvorum_raft_failures_tolerated < 1 and kvorum_raft_voters > 2
        for: 5m
        labels: {severity: critical}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumnofailuretolerated
          summary: "{{ $labels.job }}: writes work, but the next controller that fails stops them"
          description: >-
            `kvorumctl status` names the controller that is silent: start it. Only if its disk is lost, run
            `kvorumctl quorum replace-disk --node-id N`.

      - alert: KvorumControllerDown
        expr: up{job=~".*kvorum.*"} == 0 or kvorum_disk_state{state=~"waiting|unborn|quarantined"} == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumcontrollerdown
          summary: >-
            {{ $labels.instance }} {{ if $labels.state }}runs and does not vote: its disk is
            {{ $labels.state }}{{ else }}does not answer{{ end }}
          description: >-
            Start it; its exit code and the last line of its log say why it ended. `waiting`: its directory is empty, so see
            whether the disk is mounted. `unborn`: start the other controllers. `quarantined`: it lost a part of its log and
            fetches it; if that lasts, check the disk.

      - alert: KvorumDiskFilling
        # Nobody can tell the next day from the first two hours.
        expr: >-
          kvorum_disk_free_bytes < 2 * kvorum_disk_reserve_bytes
          or predict_linear(kvorum_disk_free_bytes[6h], 86400) < kvorum_disk_reserve_bytes
          and kvorum_disk_free_bytes offset 2h > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumdiskfilling
          summary: "{{ $labels.instance }}: the disk is full soon; {{ $value | humanize1024 }}B are free, or will be in a day"
          description: >-
            Nothing is refused yet. Delete what is not Kvorum's, or enlarge the volume. `kvorum_log_bytes` says how much is
            Kvorum's; `log-retention-bytes` bounds it.

      - alert: KvorumFsyncSlow
        expr: >-
          histogram_quantile(0.99, sum by (le, job, namespace, instance)
          (rate(kvorum_fsync_duration_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumfsyncslow
          summary: "{{ $labels.instance }}: one of a hundred writes to disk takes {{ $value | humanizeDuration }} or more"
          description: >-
            Look for others that use this disk, and for its errors in the kernel's log. If this controller leads, let
            another one: `kvorumctl quorum transfer-leadership --node-id N`.

      - alert: KvorumCommitSlow
        expr: >-
          histogram_quantile(0.99, sum by (le, job, namespace)
          (rate(kvorum_commit_duration_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumcommitslow
          summary: "{{ $labels.job }}: one of a hundred writes waits {{ $value | humanizeDuration }} or more for a majority"
          description: >-
            If KvorumFsyncSlow names a disk, begin there. Otherwise compare `kvorum_follower_lag_records`: followers that
            are behind are slow themselves, or the network to them is.

      - alert: KvorumLeaderUnsteady
        expr: max by (job, namespace) (increase(kvorum_leader_changes_total[15m])) > 3
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumleaderunsteady
          summary: "{{ $labels.job }}: {{ $value | humanize }} elections in a quarter of an hour"
          description: >-
            Machines that stand still, or a network that loses packets. The controllers' log lines `leadership_given_up` and
            `check_quorum_failed` say which.

      - alert: KvorumBrokersFenced
        expr: kvorum_brokers{state="fenced"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumbrokersfenced
          summary: "{{ $labels.job }}: {{ $value }} brokers are registered and do not serve"
          description: >-
            `kvorumctl broker list` names them, `kvorumctl broker lag` says what they last rejected. Start them; drain those
            that are to stay away, or unregister them.

      - alert: KvorumUnderReplicated
        expr: kvorum_under_replicated_partitions > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumunderreplicated
          summary: "{{ $labels.job }}: {{ $value }} partitions have fewer replicas in sync than they should"
          description: >-
            `kvorumctl partition list --under-replicated` names them. Start the brokers that are missing; if all run, look at
            the disks and the network of those that are not in sync.

      - alert: KvorumRequestsFail
        expr: >-
          sum by (job, namespace, method, code)
          (rate(kvorum_requests_total{code=~"RESOURCE_EXHAUSTED|INTERNAL|DATA_LOSS"}[5m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumrequestsfail
          summary: "{{ $labels.job }}: {{ $value | humanize }} calls a second of {{ $labels.method }} end with {{ $labels.code }}"
          description: >-
            What the caller is told says why. CLASS_SHED: more clients than one controller serves, so find who asks so much.
            DISK_SPACE_LOW: make room, see KvorumReadOnly. INTERNAL, DATA_LOSS: keep the log of the controller and report it.

      - alert: KvorumBackupOld
        expr: time() - max by (job, namespace) (max_over_time(kvorum_backup_timestamp_seconds[7d])) > 93600
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumbackupold
          summary: "{{ $labels.job }}: the last backup is older than 26 hours, or there is none"
          description: >-
            See why the timer or job that makes them failed, then save one by hand: `kvorumctl backup save FILE`.

      - alert: KvorumCertificateEnds
        expr: kvorum_tls_certificate_expiry_seconds < 7 * 86400 or kvorum_tls_files_valid == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          runbook: docs/operations/troubleshooting.md#kvorumcertificateends
          summary: >-
            {{ $labels.instance }}: {{ if $labels.of }}a certificate ({{ $labels.of }}, {{ $labels.listener }}) ends in
            {{ $value | humanizeDuration }}{{ else }}the files of certificates do not fit together{{ end }}
          description: >-
            Put a new certificate in the place of the old one; nothing is restarted. `own` is the controller's, `ca` one that
            it trusts, `client` that of a broker or tool that is connected. If the files are wrong, the log says how.
