import { syncWithCloud } from "@keelson/ignition";
import { Command } from "commander";
import { readMetadataAddresses } from "../metadata-addresses.ts";

/** The command of keelson-cloud.service. */
export function syncCloudCommand(): Command {
  return new Command("sync-cloud")
    .summary("do what the cloud expects of a running machine")
    .description(
      "Reports to Azure that this machine has booted, or adds routes for the addresses of GCE's load balancers. Keelson OS runs this automatically.",
    )
    .action(async () => {
      const log = (message: string) => void process.stderr.write(`${message}\n`);
      await syncWithCloud({ root: "/", addresses: readMetadataAddresses(), log });
    });
}
