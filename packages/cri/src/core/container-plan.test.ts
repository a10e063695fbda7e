import type { MessageInitShape } from "@bufbuild/protobuf";
import {
  type LinuxContainerSecurityContextSchema,
  MountPropagation,
  NamespaceMode,
  SecurityProfile_ProfileType as Profile,
  Signal,
  SupplementalGroupsPolicy,
} from "@keelson/proto/cri";
import { describe, expect, it } from "vitest";
import { containerPlan } from "./container-plan.ts";
import { filesOf, unitOf } from "./container-unit.ts";
import { inputOf, MACHINE } from "./testing.ts";

const planOf = (...configs: Parameters<typeof inputOf>) => containerPlan(inputOf(...configs));
const secured = (securityContext: MessageInitShape<typeof LinuxContainerSecurityContextSchema>) =>
  planOf({ linux: { securityContext } });

describe("the plan of a container", () => {
  it.each([
    [{}, "/entry cmd"],
    [{ args: ["a"] }, "/entry a"],
    [{ command: ["/own"] }, "/own"],
    [{ command: ["/own"], args: ["a"] }, "/own a"],
  ])("with %j runs %s", (config, line) => expect(planOf(config).process.args.join(" ")).toBe(line));

  it("has the variables of the pod in place of the image's", () => {
    const { env } = planOf(
      { envs: [{ key: "A", value: new TextEncoder().encode("ü=\n") }] },
      { hostname: "web" },
    ).process;
    expect(env.slice(0, 2)).toEqual(["A=ü=\n", "HOSTNAME=web"]);
    expect(() => planOf({ envs: [{ key: "A", value: new Uint8Array(1) }] })).toThrow("NUL");
  });

  it("has the groups of the image unless the policy is strict", () => {
    const user = { runAsUser: { value: 1000n }, runAsGroup: { value: 5n }, supplementalGroups: [6n] };
    expect(secured(user).process.user).toEqual({ uid: 1000, gid: 5, additionalGids: [5, 2000, 6] });
    expect(
      secured({ ...user, supplementalGroupsPolicy: SupplementalGroupsPolicy.Strict }).process.user.additionalGids,
    ).toEqual([5, 6]);
    expect(() => secured({ runAsGroup: { value: 5n } })).toThrow("runAsGroup needs runAsUser");
  });

  it("adds capabilities after it has dropped all, and has none that the machine lacks", () => {
    expect(secured({}).process.capabilities).toHaveLength(14);
    const capabilities = { dropCapabilities: ["all"], addCapabilities: ["NET_ADMIN", "CAP_SYS_TIME"] };
    const input = inputOf({ linux: { securityContext: { capabilities } } });
    expect(containerPlan(input).process.capabilities).toEqual(["CAP_NET_ADMIN", "CAP_SYS_TIME"]);
    expect(
      containerPlan({ ...input, machine: { ...MACHINE, capabilities: ["CAP_NET_ADMIN"] } }).process.capabilities,
    ).toEqual(["CAP_NET_ADMIN"]);
    expect(() => secured({ capabilities: { dropCapabilities: ["NET_RAWW"] } })).toThrow("is not a capability");
  });

  it.each([
    [{}, "keelson-container"],
    [{ apparmor: { profileType: Profile.RuntimeDefault } }, "keelson-container"],
    [{ apparmor: { profileType: Profile.Unconfined } }, "unconfined"],
    [{ apparmor: { profileType: Profile.Localhost, localhostRef: "web" } }, "web"],
    [{ apparmorProfile: "unconfined" }, "unconfined"],
    [{ apparmorProfile: "localhost/web" }, "web"],
  ])("with %j asks for the AppArmor profile %s", (context, profile) => expect(secured(context).apparmor).toBe(profile));

  it("has no AppArmor profile if it is privileged, and refuses a name that is none", () => {
    const linux = { securityContext: { privileged: true } };
    expect(planOf({ linux }, { linux }).apparmor).toBe("unconfined");
    expect(() => secured({ apparmorProfile: 'localhost/a"b' })).toThrow("is not the name of an AppArmor profile");
  });

  it("joins the namespaces that its sandbox has", () => {
    expect(planOf().namespaces).toEqual({
      network: { pid: 77 },
      uts: { pid: 77 },
      ipc: { pid: 77 },
      pid: { pid: 77 },
      cgroup: "own",
    });
    const namespaceOptions = { network: NamespaceMode.NODE, ipc: NamespaceMode.NODE, pid: NamespaceMode.NODE };
    const plan = planOf({}, { hostname: "ignored", linux: { securityContext: { namespaceOptions } } });
    expect(plan).toMatchObject({
      hostname: "node",
      namespaces: { network: "host", uts: "host", ipc: "host", pid: "host" },
    });
  });

  it("mounts outer paths first, and kubelet's files in place of the sandbox's", () => {
    const mounts = ["/a/b/c", "/a/", "/etc/hosts", "/dev"].map((containerPath) => ({
      containerPath,
      hostPath: "/node",
    }));
    expect(planOf({ mounts }).mounts.map(({ destination, source }) => `${destination} ${source}`)).toEqual([
      "/a /node",
      "/dev /node",
      "/etc/hostname /pod/etc/hostname",
      "/etc/resolv.conf /pod/etc/resolv.conf",
      "/etc/hosts /node",
      "/a/b/c /node",
    ]);
  });

  it("keeps the mounts of the node shared only for a mount that goes both ways", () => {
    const commandOf = (propagation: MountPropagation) => {
      const input = inputOf({ mounts: [{ containerPath: "/a", hostPath: "/a", propagation }] });
      return unitOf(input, containerPlan(input)).argv.join(" ");
    };
    expect(commandOf(MountPropagation.PROPAGATION_HOST_TO_CONTAINER)).toContain("--propagation=slave");
    expect(commandOf(MountPropagation.PROPAGATION_BIDIRECTIONAL)).toContain("--propagation=unchanged");
  });

  it("has directories for the volumes of its image if its root is read-only", () => {
    const volumesOf = (readonlyRootfs: boolean) => {
      const input = inputOf({ linux: { securityContext: { readonlyRootfs } } });
      return filesOf(input, containerPlan(input)).find(({ path }) => path.endsWith("/volumes"))?.content;
    };
    expect([volumesOf(true), volumesOf(false)]).toEqual(["/pod/apps/c/data/0\n/data\n0:0\n", undefined]);
  });

  it.each([
    [Signal.RUNTIME_DEFAULT, 15],
    [Signal.SIGQUIT, 3],
    [Signal.SIGRTMINPLUS3, 37],
    [Signal.SIGRTMAXMINUS1, 63],
  ])("stops after the signal %i of CRI with %i", (stopSignal, number) =>
    expect(planOf({ stopSignal }).stop.signal).toBe(number),
  );

  it("keeps the names of users out of the settings of its service", () => {
    const input = inputOf({ metadata: { name: "a\n%h $X" } }, { metadata: { name: "b", namespace: "c" } });
    expect(unitOf(input, containerPlan(input)).description).toBe("a__h__X of pod c/b");
  });

  it("allows its devices by their numbers", () => {
    const disk = { source: "/pod/apps/c/dev/0", target: "/dev/xvda", access: "rw", isBlock: true, number: 0x11_03_2cn };
    const input = { ...inputOf(), devices: [disk] };
    expect(unitOf(input, containerPlan(input)).settings).toContainEqual(["DeviceAllow", "/dev/block/259:300 rw"]);
  });

  it.each(["/etc", "a/../..", "a\nb"])("refuses the subPath %j of an image", (imageSubPath) =>
    expect(() => planOf({ mounts: [{ containerPath: "/a", image: { image: "b" }, imageSubPath }] })).toThrow("subPath"),
  );
});
