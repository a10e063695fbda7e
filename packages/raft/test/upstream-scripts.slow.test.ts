import { readFileSync } from "node:fs";
import { join } from "node:path";
import { upstreamPackage } from "@keelson/testkit";
import { describe, expect, it } from "vitest";
import { checkScript } from "./harness/datadriven.ts";
import { runnerFor, scriptsBelow } from "./harness/scripts.ts";

// The transcripts of etcd 3.5, which Debian packages. RAFT_TESTDATA=FOLDER runs those of another version instead, such as
// etcd-io/raft v3.7, which this package follows to the letter.

/** What newer versions print differently everywhere. Applied to the transcript and to our output before they are compared. */
const PRINTED_SINCE: readonly (readonly [pattern: RegExp, replacement: string, reason: string])[] = [
  [/^ok \(quiet\)$/gm, "ok", "a command without log lines prints ok"],
  [/(?<=^\d+: StateProbe match=0 next=)0\b/gm, "1", "the first member's next index is 1, as that of all others"],
  [/^[x>?]* +(?=\d+ +\(id=)/gm, "", "members with equal indexes have bars of equal length"],
];

const SELF_VOTE = "since 3.6 a candidate counts its own vote when the vote is on disk, not at once";
const NEWER: Readonly<Record<string, string>> = {
  "testdata/campaign.txt": SELF_VOTE,
  "testdata/campaign_learner_must_vote.txt": SELF_VOTE,
  "testdata/confchange_v1_add_single.txt": SELF_VOTE,
  "testdata/confchange_v2_add_double_auto.txt": SELF_VOTE,
  "testdata/confchange_v2_add_double_implicit.txt": SELF_VOTE,
  "testdata/confchange_v2_add_single_auto.txt": SELF_VOTE,
  "testdata/confchange_v2_add_single_explicit.txt": SELF_VOTE,
  "testdata/probe_and_replicate.txt": SELF_VOTE,
  "testdata/snapshot_succeed_via_app_resp.txt":
    "since 3.6 the leader sends no empty MsgApp after a snapshot, and counts itself as active",
};

const given = process.env["RAFT_TESTDATA"] ?? "";
const debian = given === "" ? await upstreamPackage("golang-etcd-server-dev", "trixie") : undefined;
const folder = debian?.ok === true ? join(debian.dir, "usr/share/gocode/src/go.etcd.io/etcd/raft") : given;

function as37(output: string): string {
  return PRINTED_SINCE.reduce((text, [pattern, replacement]) => text.replace(pattern, replacement), output);
}

/** Returns the first command whose output differs, or undefined. */
function firstDifference(file: string) {
  const text = readFileSync(join(folder, file), "utf8");
  const normalise = debian === undefined ? (output: string) => output : as37;
  return checkScript(text, file, runnerFor(text, file))
    .map(({ command, actual }) => ({
      at: command.position,
      expected: normalise(command.expected),
      actual: normalise(actual),
    }))
    .find(({ expected, actual }) => expected !== actual);
}

describe("upstream's scripts", () => {
  if (debian?.ok === false) {
    process.stdout.write(`skipped: upstream's Raft transcripts: ${debian.reason}\n`);
    it.skip("need Debian's golang-etcd-server-dev");
    return;
  }
  const newer = debian === undefined ? {} : NEWER;
  const files = scriptsBelow(folder);
  it.each(files.filter((file) => !(file in newer)))("prints what upstream prints: %s", (file) => {
    expect(firstDifference(file)).toBeUndefined();
  });
  // A file that no longer differs belongs in the list above.
  it.each(Object.entries(newer))("differs from 3.5 in %s: %s", (file) => {
    expect(firstDifference(file)).toBeDefined();
  });
});
