import { writeFile } from "node:fs/promises";
import { runProcess, scaled, tempDir, upstreamPackage } from "@keelson/testkit";
import { expect, it } from "vitest";
import { ROOT } from "../harness/tools.ts";

const prometheus = await upstreamPackage("prometheus", "bookworm");
if (!prometheus.ok) process.stdout.write(`skipped: alert rules: ${prometheus.reason}\n`);

/** Four days, with a sample each five minutes. m1 is stuck; m2 lacks fixes all the time, too, but has updated. */
const SERIES = {
  // m3 has lost its update agent, and m4 has been removed.
  'keelson_os_info{instance="m3",version="1"}': "1x575 stale",
  'keelson_os_info{instance="m4",version="1"}': "1x575 stale",
  'up{instance="m2"}': "1x1152",
  'up{instance="m3"}': "1x1152",
  'fleet_condition{instance="m1",name="m3",type="DiskPressure"}': "1x1152",
  'fleet_condition{instance="m2",name="m3",type="DiskPressure"}': "1x1152",
  'fleet_condition{instance="m1",name="m3",type="AgentDown"}': "0x1152",
  'fleet_condition{instance="m1",name="web",type="ServiceDown"}': "1x1152",
  'fleet_etcd_size_bytes{instance="m1"}': "90x1152",
  'fleet_etcd_quota_bytes{instance="m1"}': "100x1152",
  'fleet_etcd_size_bytes{instance="m2"}': "50x1152",
  'fleet_etcd_quota_bytes{instance="m2"}': "100x1152",
  'keelson_os_open_cves{instance="m1"}': "1+1x1152",
  'keelson_os_info{instance="m1",version="1"}': "1x1152",
  'keelson_os_update_problem{instance="m1"}': "1x1152",
  'keelson_os_open_cves{instance="m2"}': "1x1152",
  'keelson_os_info{instance="m2",version="1"}': "1x575 stale",
  'keelson_os_info{instance="m2",version="2"}': "_x576 1x576",
  'keelson_os_update_problem{instance="m2"}': "0x1152",
  'keelson_release_stopped{instance="builder",step="gate"}': "1x1152",
  'keelson_release_last_run_timestamp_seconds{instance="builder"}': "0x1152",
  // Two certificates for six days, of which three days and one day are left.
  'fleet_certificate_expiry_timestamp_seconds{host="fresh"}': "604800x1152",
  'fleet_certificate_lifetime_seconds{host="fresh"}': "518400x1152",
  'fleet_certificate_expiry_timestamp_seconds{host="overdue"}': "432000x1152",
  'fleet_certificate_lifetime_seconds{host="overdue"}': "518400x1152",
  // Two servers report the same failure. The volume "retried" has failed too recently for an alert.
  'fleet_volume_failed{instance="m1",volume="db",machine="m3",step="off_site"}': "1x1152",
  'fleet_volume_failed{instance="m2",volume="db",machine="m3",step="off_site"}': "1x1152",
  'fleet_volume_failed{instance="m1",volume="db",machine="m3",step="backup"}': "0x1152",
  'fleet_volume_failed{instance="m1",volume="retried",machine="m3",step="backup"}': "0x1149 1x2",
  'fleet_volume_overdue{instance="m1",volume="db",machine="m3",step="backup"}': "0x1152",
  'fleet_volume_overdue{instance="m1",volume="db",machine="m3",step="restore_test"}': "1x1152",
  'fleet_state_failed{instance="m1",step="backup"}': "1x1152",
  'fleet_state_failed{instance="m1",step="off_site"}': "0x1152",
  'fleet_state_overdue{instance="m1",step="backup"}': "0x1152",
  'fleet_state_overdue{instance="m1",step="off_site"}': "1x1152",
};
const FIRING = {
  KeelsonUpdateMetricsMissing: "m3",
  KeelsonEtcdAlmostFull: "m1",
  KeelsonMachineUnpatched: "m1",
  KeelsonUpdateProblem: "m1",
  KeelsonReleaseStopped: "builder",
  KeelsonBuilderSilent: "builder",
};

it.skipIf(!prometheus.ok)(
  "the rules fire for a full etcd, missing backups, a stale machine and a stopped builder",
  { timeout: scaled(300_000) },
  async () => {
    if (!prometheus.ok) return;
    await using work = await tempDir("alerts");
    const test = {
      interval: "5m",
      input_series: Object.entries(SERIES).map(([series, values]) => ({ series, values })),
      promql_expr_test: [
        {
          expr: 'sum by (type) (ALERTS{alertstate="firing",alertname="FleetProblem"})',
          eval_time: "4d",
          exp_samples: [{ labels: '{type="DiskPressure"}', value: 1 }],
        },
        {
          expr: 'sum by (alertname, volume, step) (ALERTS{alertstate="firing",alertname=~".*Backup.*"})',
          eval_time: "4d",
          exp_samples: [
            '{alertname="FleetVolumeBackupFailed",volume="db",step="off_site"}',
            '{alertname="FleetVolumeBackupOverdue",volume="db",step="restore_test"}',
            '{alertname="FleetStateBackupFailed",step="backup"}',
            '{alertname="FleetStateBackupOverdue",step="off_site"}',
          ].map((labels) => ({ labels, value: 1 })),
        },
        {
          expr: 'sum by (host) (ALERTS{alertstate="firing",alertname="FleetCertificateExpires"})',
          eval_time: "4d",
          exp_samples: [{ labels: '{host="overdue"}', value: 1 }],
        },
        {
          expr: 'sum by (alertname, instance) (ALERTS{alertstate="firing",alertname=~"Keelson.*"})',
          eval_time: "4d",
          exp_samples: Object.entries(FIRING).map(([name, instance]) => ({
            labels: `{alertname="${name}",instance="${instance}"}`,
            value: 1,
          })),
        },
      ],
    };
    const rules = `${ROOT}packaging/keelson-tools/root/usr/share/keelson/alerts.yml`;
    await writeFile(
      work.join("test.yml"),
      JSON.stringify({ rule_files: [rules], evaluation_interval: "5m", tests: [test] }),
    );
    const { stdout, stderr } = await runProcess(
      prometheus.binary("promtool"),
      ["test", "rules", work.join("test.yml")],
      { env: prometheus.env, timeoutMs: 240_000 },
    );
    expect(stdout + stderr).toContain("SUCCESS");
  },
);
