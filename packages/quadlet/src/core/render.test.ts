import { returnsOrThrows } from "@keelson/oci/testing";
import { parseRunArguments } from "@keelson/pods/internal";
import { CoreError } from "@keelson/types";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { formatWarning, parseContainerFile, renderContainerUnit } from "../index.ts";
import type { QuadletWarning } from "./container.ts";

const WEB = `# The web.
[Unit]
Description=Web server %i
After=db.service

[Container]
Image=registry.example/web:1
Exec=--root /srv --greeting "hello $NAME" %i
Environment=A=1 "B=two words"
PublishPort=127.0.0.1:8080:80
PublishPort=5353:53/udp
Volume=/srv/web:/srv:ro
Volume=data:/data
Volume=/cache
Network=default
Memory=64Mi
Cpus=0.5
PidsLimit=100
User=web
ReadOnly=yes
AddCapability=NET_ADMIN SYS_TIME
DropCapability=all
StopTimeout=30

[Service]
Restart=always
ExecStartPre=/bin/true

[Install]
WantedBy=multi-user.target

[X-Fleet]
Conflicts=web@*.service
`;

describe("a .container file", () => {
  it("becomes the unit that it became", async () => {
    await expect(renderContainerUnit("web@", WEB)).toMatchFileSnapshot(
      new URL("../../testdata/web@.service", import.meta.url).pathname,
    );
  });

  it("becomes arguments that rkt prepare takes", () => {
    const { arguments: argv } = parseContainerFile("db", WEB.replaceAll("%i", "x"));
    const { request } = parseRunArguments(argv);
    expect(request.apps[0]).toMatchObject({
      image: "registry.example/web:1",
      name: "db",
      user: "web",
      readOnlyRootfs: true,
      capabilities: ["CAP_NET_ADMIN", "CAP_SYS_TIME"],
      environment: ["A=1", "B=two words"],
    });
    expect(request.apps[0]?.args).toEqual(["--root", "/srv", "--greeting", "hello $NAME", "x"]);
    expect(request.ports).toEqual([
      { containerPort: 80, protocol: "tcp", hostPort: 8080, hostIp: "127.0.0.1" },
      { containerPort: 53, protocol: "udp", hostPort: 5353 },
    ]);
    expect(request.volumes.map((volume) => (volume.kind === "host" ? volume.source : "empty"))).toEqual([
      "/srv/web",
      "/var/lib/rkt/volumes/data",
      "empty",
    ]);
  });

  it("has no network of its own with that of the machine", () => {
    const unit = renderContainerUnit("tool", "[Container]\nImage=tool\nNetwork=host\n");
    expect(unit).not.toContain("PrivateNetwork");
    expect(unit).not.toContain("rt-net");
    expect(unit).toContain("Description=container tool\n");
  });

  it.each([
    ["[Container]\nExec=x\n", "web.container:2: Image= is missing"],
    ["[Unit]\n", "web.container:1: Image= is missing"],
    ["[Container]\nImage=a\n[Service\n", "web.container:3: "],
    ["[Container]\nImage=a\n[Service]\nExecStart=/bin/sh\n", "ExecStart= of [Service] follows from [Container]"],
    ["[Container]\nImage=a\n[Service]\nUser=x\n", "User= of [Service]"],
    ["[Container]\nImage=a\nEnvironment=PASSWORD=\u{fffd}\n", "web.container:3: the text is not UTF-8"],
    ["Image=a\n", "web.container:1: "],
  ])("is refused: %j", (text, message) => expect(() => parseContainerFile("web", text)).toThrow(message));

  it("runs commands of the file before it prepares the container", () => {
    const unit = renderContainerUnit("web", "[Container]\nImage=a\n[Service]\nExecStartPre=/bin/mkdir -p /srv/web\n");
    expect(unit.indexOf("/bin/mkdir")).toBeLessThan(unit.indexOf("rt-prepare"));
  });

  it("ignores Type=notify, which podman answers itself, unless the program notifies", () => {
    const service = "[Service]\nType=notify\n";
    expect(renderContainerUnit("web", `[Container]\nImage=a\n${service}`)).not.toContain("Type=notify");
    expect(renderContainerUnit("web", `[Container]\nImage=a\nNotify=yes\n${service}`)).toContain("Type=notify");
    expect(renderContainerUnit("web", "[Container]\nImage=a\n[Service]\nType=oneshot\n")).toContain("Type=oneshot");
  });

  it("has the machine's host name with its network, as in podman", () => {
    const unit = (lines: string) => renderContainerUnit("tool", `[Container]\nImage=tool\n${lines}`);
    expect(unit("Network=host\n")).toContain(" --hostname=%H ");
    expect(unit("Network=host\nHostName=own\n")).not.toContain("%H");
    expect(unit("Network=none\n")).not.toContain("%H");
  });

  it("leaves variables to systemd, as podman's command line does", () => {
    const unit = renderContainerUnit("web", "[Container]\nImage=web:${TAG}\nUser=$OWNER\n");
    expect(unit).toContain('"web:${TAG}" --name=web "--user=${OWNER}"');
  });

  it("reports accepted lines without an effect", () => {
    const seen: string[] = [];
    const text =
      "[Container]\nImage=a\nVolume=/a:/a:z\nVolume=/b:/b:z\nLogDriver=k8s-file\nPodmanArgs=--tz=local --rm\n";
    renderContainerUnit("web", text, undefined, { onWarning: (warning) => seen.push(formatWarning(warning)) });
    expect(seen.toSorted()).toEqual([
      "web.container:3: Volume= :z has no effect: this OS has no SELinux labels",
      "web.container:5: LogDriver= has no effect: the output goes to the journal",
      "web.container:6: PodmanArgs= --rm has no effect",
    ]);
  });

  it.each(["journald", "passthrough"])(
    "has no warning for LogDriver=%s, which gives the output to the journal",
    (driver) => {
      const seen: string[] = [];
      const onWarning = (warning: QuadletWarning) => seen.push(formatWarning(warning));
      renderContainerUnit("web", `[Container]\nImage=a\nLogDriver=${driver}\n`, undefined, { onWarning });
      expect(seen).toEqual([]);
    },
  );

  it("shares the network of its pod or of another container", () => {
    const inPod = renderContainerUnit("web", "[Container]\nImage=a\nPod=shop.pod\n");
    expect(inPod).toContain("JoinsNamespaceOf=shop-pod.service\nBindsTo=shop-pod.service\nAfter=shop-pod.service\n");
    expect(inPod).toContain("PrivateNetwork=yes");
    expect(inPod).not.toContain("rt-net");
    const onHost = renderContainerUnit("web", "[Container]\nImage=a\nPod=shop.pod\nNetwork=host\n");
    expect(onHost).toContain("BindsTo=shop-pod.service\n");
    expect(onHost).not.toContain("Namespace");
    expect(renderContainerUnit("web", "[Container]\nImage=a\nNetwork=db.container\n")).toContain(
      "JoinsNamespaceOf=db.service",
    );
  });

  it("is called by its path in errors when one is given", () => {
    const refused = () => renderContainerUnit("web", "[Container]\nImage=a\nBogus=1\n", "units/web.container");
    expect(refused).toThrow("units/web.container:3: Bogus= is not known");
  });

  it("is understood or refused, whatever it is", () => {
    const key = fc.constantFrom(
      "Image",
      "Exec",
      "Environment",
      "Entrypoint",
      "HealthCmd",
      "Mount",
      "PodmanArgs",
      "Secret",
      "Volume",
      "PublishPort",
      "Memory",
      "Network",
      "User",
      "AddHost",
      "Tmpfs",
      "Pull",
      "Ulimit",
      "constructor",
      "X",
    );
    const text = fc
      .array(fc.tuple(key, fc.string()), { maxLength: 8 })
      .map((pairs) => `[Container]\n${pairs.map(([name, value]) => `${name}=${value}\n`).join("")}`);
    fc.assert(
      fc.property(text, (content) => {
        expect(returnsOrThrows(() => renderContainerUnit("web", content), CoreError)).toBe(true);
      }),
      { numRuns: 500 },
    );
  });
});
