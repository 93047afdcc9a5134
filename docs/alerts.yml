# Prometheus alerting rules for the metrics of `banister check --textfile`. Add this file to `rule_files`.
#
# Expiring certificates, full databases and failed uploads are findings, so the thresholds of `banister check` and the
# acknowledgements in the cluster file apply to them. The time limits below assume a daily check and a daily backup.
groups:
  - name: banister
    rules:
      - alert: BanisterBlocker
        expr: banister_finding{severity="blocker"} == 1
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.cluster }}: blocker {{ $labels.code }} {{ $labels.host }}; run banister check"
      - alert: BanisterWarning
        expr: banister_finding{severity="warning"} == 1
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.cluster }}: warning {{ $labels.code }} {{ $labels.host }}; run banister check"
      - alert: BanisterEtcdQuorumLost
        expr: banister_etcd_can_lose < 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.cluster }}: etcd has lost quorum"
      - alert: BanisterEtcdQuorumAtRisk
        expr: banister_etcd_can_lose == 0 and banister_etcd_healthy_members < banister_etcd_members
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.cluster }}: etcd loses quorum if one more member fails"
      - alert: BanisterCertificateExpiresSoon
        expr: min by (cluster) (banister_certificate_expiry_timestamp_seconds) - time() < 86400
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.cluster }}: a certificate has expired, or expires within a day"
      - alert: BanisterBackupMissing
        expr: banister_check_complete == 1 unless banister_backup_timestamp_seconds
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.cluster }}: the machine that runs the check has no backup"
      - alert: BanisterBackupOld
        expr: banister_check_timestamp_seconds - banister_backup_timestamp_seconds > 2 * 86400
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.cluster }}: the latest backup is more than two days old"
      - alert: BanisterCheckIncomplete
        expr: banister_check_complete == 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.cluster }}: the cluster file, a host or etcd could not be read"
      - alert: BanisterCheckStale
        expr: time() - banister_check_timestamp_seconds > 2 * 86400
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.cluster }}: banister check has not run for two days"
      - alert: BanisterMetricsAbsent
        expr: absent(banister_check_timestamp_seconds)
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "Prometheus has no metrics from banister check"
