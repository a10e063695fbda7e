import { describe, expect, it } from "vitest";
import { APPARMOR_ANNOTATION, keepEarlierUnit } from "./apparmor.ts";
import { makePlan } from "./make-plan.ts";
import { podLayout } from "./pod-files.ts";
import type { PodRequest } from "./request.ts";
import { parseRunArguments } from "./run-arguments.ts";

const parse = (line: string) => parseRunArguments(["--net=none", ...line.split(" ")]).request;

/** Returns the files of a pod by their paths. The labels of its image ask for no profile and no seccomp filter. */
function renderFiles(request: PodRequest): Map<string, string> {
  const run = { user: "", env: [], entrypoint: ["/web"], cmd: [], workingDir: "", exposedPorts: [], volumes: [] };
  const image = {
    id: `sha256:${"0".repeat(64)}`,
    name: "web",
    config: {
      architecture: "amd64",
      os: "linux",
      diffIds: [],
      run: { ...run, labels: { [APPARMOR_ANNOTATION]: "unconfined", "run.oci.seccomp_bpf_data": "", team: "a" } },
    },
    layers: [{ diffId: `sha256:${"1".repeat(64)}`, path: "/layer" }],
    files: { passwd: undefined, group: undefined },
  };
  const uuid = "01234567-89ab-cdef-0123-456789abcdef";
  const plan = makePlan(request, { uuid, images: [image], networks: new Map(), environment: [] });
  return new Map(podLayout(plan, { podDirectory: "/pod" }).files.map(({ path, content }) => [path, content]));
}

const findProfile = (request: PodRequest) =>
  /^APP_APPARMOR='(.*)'$/m.exec(renderFiles(request).get("apps/web/start") ?? "")?.[1];

it("passes no label of an image to crun that crun would obey", () => {
  const annotations = Object.keys(
    JSON.parse(renderFiles(parse("web")).get("apps/web/config.json") ?? "{}").annotations,
  );
  expect(annotations).toContain("team");
  expect(annotations).not.toContain("run.oci.seccomp_bpf_data");
});

describe("the AppArmor profile of an app", () => {
  it.each([
    ["web", "keelson-container"],
    ["web --caps-add=SYS_ADMIN", "keelson-container"],
    ["web --apparmor=unconfined", undefined],
    ["web --apparmor=own", "own"],
    ["web --apparmor=docker-default", "keelson-container"],
    ["web --apparmor=containers-default-0.62.2", "keelson-container"],
    ["--insecure-options=all-run web", undefined],
    ["--insecure-options=all-run web --apparmor=own", "own"],
  ])("of %s is %s, whatever the image asks for", (line, profile) => expect(findProfile(parse(line))).toBe(profile));

  it("is not in the stored configuration, which an earlier release must be able to start", () => {
    expect(renderFiles(parse("web --apparmor=own")).get("apps/web/config.json")).not.toContain("apparmorProfile");
  });

  it.each(["--apparmor=", '--apparmor=a"b', "--apparmor=a*", "--annotation=rkt.apparmor=-a"])(
    "cannot be %s",
    (flag) => {
      expect(() => parse(`web ${flag}`)).toThrow("is neither unconfined nor the name of an AppArmor profile");
    },
  );

  it.each([
    ["web --caps-add=NET_ADMIN", "keelson-container"],
    ["--volume=a,kind=host,source=/system web", "keelson-container"],
    ["web --caps-add=SYS_ADMIN", undefined],
    ["web --caps-add=all", undefined],
    ["web --unmask=/proc/sys", undefined],
    ["--pid=host web", undefined],
    ["--volume=a,kind=host,source=/ web", undefined],
    ["--volume=a,kind=host,source=/run/dbus/system_bus_socket web", undefined],
    ["web --caps-add=SYS_ADMIN --annotation=rkt.apparmor=keelson-container", "keelson-container"],
  ])("in a unit with %s is %s", (line, profile) => expect(findProfile(keepEarlierUnit(parse(line)))).toBe(profile));
});
