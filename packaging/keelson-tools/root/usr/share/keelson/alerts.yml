# Alert rules for Prometheus. Each server reports the whole cluster, so they aggregate with max.
groups:
  - name: fleet
    rules:
      - alert: FleetServiceDown
        expr: max by (service) (fleet_service_replicas_ready) == 0 and max by (service) (fleet_service_replicas_wanted) > 0
          unless max by (service) (fleet_service_deploying == 1 and fleet_service_revision == 0)
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "The service {{ $labels.service }} is down"
          description: "See: fleetctl status {{ $labels.service }}"
      - alert: FleetServiceDegraded
        expr: 0 < max by (service) (fleet_service_replicas_ready) < max by (service) (fleet_service_replicas_wanted)
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The service {{ $labels.service }} lacks replicas"
          description: "See: fleetctl why {{ $labels.service }}"
      - alert: FleetDeployFailed
        expr: max by (service) (fleet_service_deploy_failed) == 1
        labels: { severity: warning }
        annotations:
          summary: "The last deploy of {{ $labels.service }} has failed"
          description: "See: fleetctl status {{ $labels.service }}"
      - alert: FleetServiceErrors
        expr: sum by (service) (rate(fleet_service_errors_total[5m])) > 0.05 * sum by (service) (rate(fleet_service_requests_total[5m]))
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "More than 5 % of the requests to {{ $labels.service }} fail"
          description: "See: fleetctl journal --since 15min {{ $labels.service }}"
      - alert: FleetJobFailed
        expr: max by (service) (fleet_job_failed) == 1
        labels: { severity: warning }
        annotations:
          summary: "The last run of {{ $labels.service }} has failed"
          description: "See: fleetctl history {{ $labels.service }}"
      - alert: FleetUnitDown
        expr: max by (unit) (fleet_unit_failed{service=""} + fleet_unit_waiting) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.unit }} has failed, or waits for a machine"
          description: "See: fleetctl why {{ $labels.unit }}"
      - alert: FleetMachineLost
        expr: max by (machine) (max_over_time(fleet_machine_up[1d])) unless max by (machine) (fleet_machine_up)
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.machine }} has left the cluster within the last day"
          description: "See: fleetctl events {{ $labels.machine }}"
      - alert: FleetCertificateExpires
        # A short-lived certificate is overdue only in the last quarter of its life.
        expr: >-
          max by (host) (fleet_certificate_expiry_timestamp_seconds) - time() < 7 * 86400
          unless on (host) fleet_certificate_expiry_timestamp_seconds - time() > fleet_certificate_lifetime_seconds / 4
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.host }} has no certificate, or its certificate expires soon"
          description: "See: fleetctl ingress"
      # Every problem in the list of conditions that has no rule of its own, such as a full disk or a stopped agent.
      - alert: FleetProblem
        expr: >-
          max by (kind, name, type, detail) (fleet_condition{
          type!~"Service.*|Deploy.*|Unschedulable|JobFailed|MachineLost|IngressCertificate|BackupFailing|EtcdAlmostFull|UpdateFailing"}) == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.name }} has the problem {{ $labels.type }} {{ $labels.detail }}"
          description: "See: fleetctl status"
      - alert: FleetClusterUnknown
        expr: absent(fleet_machine_up)
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "No server reports the cluster, so other alerts cannot fire"
          description: "See: osctl status"
  # The label step is backup, off_site or restore_test. The Failed alerts wait for the first retry, which comes after 15 minutes.
  # The Overdue alerts follow the age of the last success, so they also fire if nothing is attempted.
  - name: backups
    rules:
      - alert: FleetVolumeBackupFailed
        expr: max by (volume, machine, step) (fleet_volume_failed) == 1
        for: 20m
        labels: { severity: warning }
        annotations:
          summary: "The {{ $labels.step }} step has failed for the volume {{ $labels.volume }} on {{ $labels.machine }}"
          description: "See: fleetctl backup status"
      - alert: FleetVolumeBackupOverdue
        expr: max by (volume, machine, step) (fleet_volume_overdue) == 1
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "The {{ $labels.step }} step is overdue for the volume {{ $labels.volume }} on {{ $labels.machine }}"
          description: "See: fleetctl backup status"
      - alert: FleetVolumeRecoveryBehind
        expr: max by (volume, machine) (fleet_volume_behind) == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "A recovery would lose more than promised of the volume {{ $labels.volume }} on {{ $labels.machine }}"
          description: "See: fleetctl backup status"
      - alert: FleetStateBackupFailed
        expr: max by (step) (fleet_state_failed) == 1
        for: 20m
        labels: { severity: warning }
        annotations:
          summary: "The {{ $labels.step }} step has failed for the state of the cluster"
          description: "See: fleetctl backup status"
      - alert: FleetStateBackupOverdue
        expr: max by (step) (fleet_state_overdue) == 1
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "The {{ $labels.step }} step is overdue for the state of the cluster"
          description: "See: fleetctl backup status"
  - name: etcd
    rules:
      # The first ratio is from fleetd in a cluster with mTLS, the second from an etcd that Prometheus scrapes directly.
      - alert: KeelsonEtcdAlmostFull
        expr: (fleet_etcd_size_bytes / fleet_etcd_quota_bytes or etcd_mvcc_db_total_size_in_bytes / etcd_server_quota_backend_bytes) > 0.8
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "etcd on {{ $labels.instance }} has used more than 80 % of its quota"
          description: "It refuses all writes at 100 %. Compact its history, delete keys, or raise ETCD_QUOTA_BACKEND_BYTES"
  - name: keelson-os
    rules:
      - alert: KeelsonUpdateProblem
        expr: keelson_os_update_problem == 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} may lack updates"
          description: "See: osctl status"
      # Without updated these metrics vanish, and the other rules of this group cannot fire.
      - alert: KeelsonUpdateMetricsMissing
        expr: (max by (instance) (max_over_time(keelson_os_info[7d])) unless on (instance) keelson_os_info) and on (instance) up == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} no longer reports the state of its updates"
          description: "See: osctl logs -n {{ $labels.instance }} updated"
      # A machine that updates can lack the fixes of the next version at any time, but its version changes.
      - alert: KeelsonMachineUnpatched
        expr: keelson_os_open_cves * on (instance) group_left (version) keelson_os_info > 0
        for: 3d
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has lacked security fixes for three days"
          description: "See: osctl update status -n {{ $labels.instance }}"
      - alert: KeelsonReleaseStopped
        expr: keelson_release_stopped == 1
        for: 2h
        labels: { severity: warning }
        annotations:
          summary: "Releases have stopped at the step {{ $labels.step }}"
          description: "See: osctl release status"
      - alert: KeelsonBuilderSilent
        expr: time() - keelson_release_last_run_timestamp_seconds > 6 * 3600
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "osctl release has not run for six hours"
          description: "See: systemctl status keelson-release.timer"
