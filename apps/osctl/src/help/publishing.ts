import type { CommandHelp } from "@keelson/cli";

/** Help texts of the commands that publish versions of Keelson OS. */
export const PUBLISHING_HELP = {
  key: {
    summary: "create a key pair for signing OS versions",
    description: `Creates a key pair for signing versions of Keelson OS. Pass the private key to osctl publish with
      --key, and build the public key into your images with --public-key. Existing files are never overwritten.`,
    examples: ["osctl key release.key"],
  },
  publish: {
    summary: "publish an OS version as an update",
    description: `Builds and signs a version of Keelson OS and offers it to your machines. The version and its deltas
      are written to DIR/repo and announced in DIR/releases/STREAM.json, where DIR is the value of --repo. Serve that
      directory with update-server --root DIR.

      If you publish a version again, it keeps its rollout, barrier and dead end unless you pass those flags. An empty
      reason ("") removes a barrier or dead end.`,
    examples: ["osctl publish --version 1.0.1 --repo /srv/updates --key release.key --public-key release.key.pub"],
  },
  release: {
    summary: "build, test and publish security updates",
    description: `Runs one cycle of automatic OS updates. First, it withdraws versions that have failed on a machine,
      and promotes versions to the stable stream once the canaries have run them long enough. Canaries are the
      machines that follow the testing stream. Then it checks for Debian and Node fixes, builds a version with them,
      tests it in VMs, and publishes it to the testing stream.

      keelson-release.timer runs this command every hour. The environment variables below are also read from
      /etc/keelson/release.env. The exit code is 1 if a step could not be completed.`,
    examples: ["osctl release --dry-run", "osctl release --hold linux-image", "osctl release status"],
  },
  status: {
    summary: "show the state of automatic releases",
    description: `Shows the newest versions, the canaries, and when osctl release last ran. If a step could not be
      completed, it shows the reason and exits with 1.`,
    examples: ["osctl release status"],
  },
  promote: {
    summary: "promote a version to stable now",
    description: `Offers a version from the testing stream in the stable stream, without waiting for the canaries. Use
      it for an urgent fix.`,
    args: ["a version from osctl release status"],
    examples: ["osctl release promote 1.0.1"],
  },
  withdraw: {
    summary: "stop offering a version",
    description: `Stops offering a version in both the testing and the stable stream. Use it when you find a problem
      that the automatic checks have missed.`,
    args: ["a version from osctl release status", "explanation to record with the version"],
    examples: ["osctl release withdraw 1.0.1 'breaks NFS mounts'"],
  },
  rebuild: {
    summary: "check that a version is reproducible",
    description: `Builds a published version again from the packages that were saved with it, and checks that the
      result is the same OSTree commit.`,
    args: ["a published version"],
    examples: ["osctl release rebuild 1.0.1"],
  },
  retire: {
    summary: "delete old OS versions to free disk space",
    description: `Removes all but the newest versions of a stream from the update server's directory. Machines that
      still run a retired version can update as before. Barriers, dead ends and the newest version that is available
      to all machines are always kept.`,
    examples: ["osctl retire --repo /srv/updates --key release.key --keep 10 --dry-run"],
  },
  diff: {
    summary: "compare two OS versions",
    description: `Shows which packages and files differ between two versions of Keelson OS, and which CVEs were fixed.
      Use it to review an update. Only the 40 largest changed files are listed unless you add --json.`,
    examples: ["osctl diff 1.0.0 1.0.1 --repo /srv/updates"],
  },
} satisfies Record<string, CommandHelp>;
