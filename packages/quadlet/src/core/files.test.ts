import { parseRunArguments } from "@keelson/pods/internal";
import { parseOptions, parseRequirements } from "@keelson/unit";
import { describe, expect, it } from "vitest";
import { dropinDirectories } from "./dropins.ts";
import { convertQuadletFiles } from "./files.ts";

const DIRECTORY = "/etc/containers/systemd";

/** Converts files given by their names in /etc/containers/systemd, or by their absolute paths. */
function convert(files: Readonly<Record<string, string>>) {
  const inputs = Object.entries(files).map(([name, text]) => ({
    path: name.startsWith("/") ? name : `${DIRECTORY}/${name}`,
    text,
  }));
  const units = convertQuadletFiles(inputs);
  const textOf = (name: string) => units.services.find((service) => service.name === name)?.text ?? "";
  return {
    ...units,
    names: units.services.map(({ name }) => name),
    textOf,
    /** Returns the lines of a service that assign one of some settings. */
    settings: (name: string, ...keys: readonly string[]) =>
      textOf(name)
        .split("\n")
        .filter((line) => keys.some((key) => line.startsWith(`${key}=`))),
    refusals: units.errors.map(({ message }) => message.replaceAll(`${DIRECTORY}/`, "")),
  };
}

const WEB = "[Container]\nImage=registry.example/web:1\n";

describe("a set of files", () => {
  it("starts a network and a volume before a container that names them without their files", () => {
    const { settings } = convert({
      "back.network": "[Network]\nNetworkName=shop",
      "data.volume": "[Volume]\nDevice=/srv/data",
      "web.container": `${WEB}Network=shop\nNetwork=other\nVolume=systemd-data:/data\nVolume=shop:/shop`,
    });
    expect(settings("web.service", "Requires")).toEqual([
      "Requires=back-network.service",
      "Requires=data-volume.service",
    ]);
  });

  it("shows fleet the volumes of a container whose service has flags in a variable", () => {
    const { textOf } = convert({
      "shop.pod": "[Pod]",
      "db.container": `${WEB}Pod=shop.pod\nTimezone=local\nVolume=data:/data`,
    });
    expect(textOf("db.service")).toContain("RKT_FLAGS=");
    expect(parseRequirements(parseOptions(textOf("db.service")), undefined).requirements.volumes).toEqual([
      "/var/lib/rkt/volumes/data",
    ]);
  });

  it("waits for the disk of a volume, and for the file systems of an overlay and an archive", () => {
    const { settings } = convert({
      "disk.volume": "[Volume]\nDevice=LABEL=data\nType=xfs",
      "both.volume": "[Volume]\nDevice=overlay\nType=overlay\nOptions=lowerdir=/a:/b c,upperdir=/d",
      "web.image": "[Image]\nImage=oci-archive:/mnt/web.tar\nImageTag=localhost/web",
    });
    expect(settings("disk-volume.service", "ExecStart")[1]).toMatch(/udevadm wait .* \/dev\/disk\/by-label\/data$/);
    expect(["both-volume.service", "web-image.service"].flatMap((name) => settings(name, "RequiresMountsFor"))).toEqual(
      ['RequiresMountsFor=/var/lib/rkt/volumes /a "/b c" /d', "RequiresMountsFor=/var/lib/rkt/volumes /mnt/web.tar"],
    );
  });

  it("has warnings for unset variables and a Restart= of Docker, and none for idmap in a pod with UserNS=", () => {
    const { warnings } = convert({
      "shop.pod": "[Pod]\nUserNS=auto\n[Service]\nRestart=unless-stopped",
      "web.container": `${WEB}Pod=shop.pod\nVolume=\${DATA}/web:/a:idmap\nExec=\${SET} $\${OWN}\n[Service]\nEnvironment=SET=1`,
    });
    expect(warnings.map(({ message }) => message)).toEqual([
      expect.stringContaining("shop.pod:4: Restart= unless-stopped has no effect"),
      expect.stringContaining("web.container:4: Volume= ${DATA} will be empty"),
    ]);
  });
});

describe("drop-ins", () => {
  it("are searched from the most specific directory to that of the type", () => {
    expect(dropinDirectories("a-b-c.container")).toEqual([
      "a-b-c.container.d",
      "a-b-.container.d",
      "a-.container.d",
      "container.d",
    ]);
    expect(dropinDirectories("a-b@1.container")).toEqual([
      "a-b@1.container.d",
      "a-b@.container.d",
      "a-@.container.d",
      "a-.container.d",
      "container.d",
    ]);
  });

  it("override those of the same name in less specific and later directories, and apply in the order of their names", () => {
    const { settings } = convert({
      "/run/containers/systemd/container.d/20-b.conf": "[Container]\nEnvironment=B=run\n",
      "web.container": WEB,
      "web.container.d/20-b.conf": "[Container]\nEnvironment=B=etc\n",
      "web.container.d/10-a.conf": "[Container]\nEnvironment=A=web",
      "container.d/10-a.conf": "[Container]\nEnvironment=A=all\n",
    });
    expect(settings("web.service", "ExecStartPre")[0]).toContain(" --environment=A=web --environment=B=run ");
  });

  it("are named in errors, with their own lines", () => {
    const { refusals } = convert({ "web.container": WEB, "web.container.d/a.conf": "# Typo\n[Container]\nBogus=1\n" });
    expect(refusals).toEqual([expect.stringMatching(/^web\.container\.d\/a\.conf:3: Bogus= /)]);
  });
});

describe("dependencies", () => {
  it("names the services of other files", () => {
    const { settings } = convert({
      "db.container": `${WEB}ServiceName=database\n`,
      "web.container": `[Unit]\nRequires=db.container other.service\nAfter=db.container\n${WEB}`,
    });
    expect(settings("web.service", "Requires", "After")).toEqual([
      "After=network-online.target",
      "Requires=database.service other.service",
      "After=database.service",
    ]);
  });

  it("waits for the network unless the file opts out", () => {
    const { settings, textOf } = convert({ "web.container": `${WEB}[Quadlet]\nDefaultDependencies=no\n` });
    expect(settings("web.service", "Wants", "After")).toEqual([]);
    expect(textOf("web.service")).not.toContain("Quadlet]");
  });

  it("starts volumes, networks and images first, and uses their names", () => {
    const { settings } = convert({
      "web.container": "[Container]\nImage=web.image\nNetwork=shop.network\nVolume=data.volume:/data\n",
      "web.image": "[Image]\nImage=registry.example/web:2\n",
      "shop.network": "[Network]\nNetworkName=shop\n",
      "data.volume": "[Volume]\nVolumeName=data\n",
    });
    expect(settings("web.service", "Requires")).toEqual([
      "Requires=web-image.service",
      "Requires=shop-network.service",
      "Requires=data-volume.service",
    ]);
    const [prepare] = settings("web.service", "ExecStartPre");
    expect(prepare).toContain("--net=shop");
    expect(prepare).toContain("source=/var/lib/rkt/volumes/data ");
    expect(prepare).toContain(" registry.example/web:2 ");
  });
});

describe("the network of another container", () => {
  it("is found by the name of the container", () => {
    const { settings, warnings } = convert({
      "vpn.container": `${WEB}ContainerName=gluetun\nServiceName=tunnel\n`,
      "other.container": WEB,
      "by-name.container": `${WEB}Network=container:gluetun\n`,
      "by-default.container": `${WEB}Network=container:systemd-other\n`,
    });
    expect(settings("by-name.service", "JoinsNamespaceOf", "Requires", "BindsTo")).toEqual([
      "JoinsNamespaceOf=tunnel.service",
      "Requires=tunnel.service",
    ]);
    expect(settings("by-default.service", "JoinsNamespaceOf")).toEqual(["JoinsNamespaceOf=other.service"]);
    expect(warnings).toEqual([]);
  });
});

describe("[Install]", () => {
  it("becomes links", () => {
    const { links } = convert({
      "web.container": `${WEB}[Install]\nWantedBy=a.target b.target\nRequiredBy=c.target\nUpheldBy=db.service\nAlias=www.service\n`,
    });
    expect(links).toEqual([
      { path: "www.service", target: "web.service" },
      { path: "a.target.wants/web.service", target: "../web.service" },
      { path: "b.target.wants/web.service", target: "../web.service" },
      { path: "c.target.requires/web.service", target: "../web.service" },
      { path: "db.service.upholds/web.service", target: "../web.service" },
    ]);
  });

  it("enables the default instance of a template, and each instance that has a file", () => {
    const install = `${WEB}[Install]\nWantedBy=a.target\n`;
    const { links } = convert({
      "x@.container": `${install}DefaultInstance=1\n`,
      "x@2.container": install,
      "y@.container": install,
    });
    expect(links).toEqual([
      { path: "a.target.wants/x@1.service", target: "../x@.service" },
      { path: "a.target.wants/x@2.service", target: "../x@2.service" },
    ]);
  });
});

describe("pods", () => {
  it("own the network of their containers and share their volumes", () => {
    const { settings } = convert({
      "shop.pod": "[Pod]\nPublishPort=80:80\nHostName=shop\nAddHost=old:10.0.0.1\n",
      "web.container": `${WEB}Pod=shop.pod\n`,
      "job.container": `${WEB}Pod=shop.pod\nStartWithPod=no\n`,
    });
    expect(settings("shop-pod.service", "Wants", "Before")).toEqual([
      "Wants=network-online.target",
      "Wants=web.service",
      "Before=web.service",
    ]);
    const [, ...argv] = (settings("shop-pod.service", "ExecStart")[0] ?? "").split(" %N ")[1]?.split(" ") ?? [];
    const { request } = parseRunArguments(["--no-apps", ...argv], { "no-apps": { kind: "switch", help: "" } });
    expect(request.apps).toEqual([]);
    expect(request.ports.map(({ hostPort }) => hostPort)).toEqual([80]);
    expect(settings("web.service", "BindsTo", "JoinsNamespaceOf").toSorted()).toEqual([
      "BindsTo=shop-pod.service",
      "JoinsNamespaceOf=shop-pod.service",
    ]);
    expect(settings("web.service", "ExecStartPre")[0]).toContain("--hosts-entry=10.0.0.1=old");
    expect(settings("web.service", "ExecStartPre")[0]).toContain("--hostname=shop");
  });
});

describe("pods without a network of their own", () => {
  it("give their containers that of the machine", () => {
    const { settings } = convert({ "shop.pod": "[Pod]\nNetwork=host\n", "web.container": `${WEB}Pod=shop.pod\n` });
    expect(settings("shop-pod.service", "PrivateNetwork", "ExecStopPost")).toEqual([]);
    expect(settings("web.service", "PrivateNetwork", "JoinsNamespaceOf", "BindsTo")).toEqual([
      "BindsTo=shop-pod.service",
    ]);
    expect(settings("web.service", "ExecStartPre")[0]).toContain(" --net=host ");
  });
});

describe("networks", () => {
  it("get different subnets that stay the same when others are added", () => {
    const subnetOf = (text: string) => /subnet\\":\\"([^\\]+)/.exec(text)?.[1];
    const one = convert({ "a.network": "[Network]\n" });
    const two = convert({ "a.network": "[Network]\n", "b.network": "[Network]\n" });
    const subnet = subnetOf(one.textOf("a-network.service"));
    expect(subnet).toMatch(/^10\.89\.\d+\.0\/24$/);
    expect(subnetOf(two.textOf("a-network.service"))).toBe(subnet);
    expect(subnetOf(two.textOf("b-network.service"))).not.toBe(subnet);
    const taken = convert({
      "b.network": "[Network]\nNetworkName=systemd-a\n",
      "c.network": `[Network]\nNetworkName=x\nSubnet=${subnet}\n`,
    });
    expect(subnetOf(taken.textOf("b-network.service"))).not.toBe(subnet);
  });

  it("have the settings of PodmanArgs=, which is the only place for some of them before podman 5.7", () => {
    const { textOf, refusals } = convert({
      "a.network": "[Network]\nPodmanArgs=--interface-name=br-shop --subnet 10.7.0.0/24 --internal\n",
      "b.network": "[Network]\nPodmanArgs=--route=10.0.0.0/8,10.1.0.1\n",
      "ram.volume": "[Volume]\nPodmanArgs=--opt type=tmpfs --opt=device=tmpfs --opt o=size=1g\n",
    });
    expect(textOf("a-network.service")).toContain('\\"bridge\\":\\"br-shop\\",\\"isGateway\\":false');
    expect(textOf("a-network.service")).toContain("10.7.0.0/24");
    expect(textOf("ram-volume.service")).toContain("mount -t tmpfs -o size=1g -- tmpfs ");
    expect(refusals).toEqual([
      "b.network:2: PodmanArgs= --route is not supported: write the settings as keys of [Network]",
    ]);
  });

  it("have the interface of InterfaceName=", () => {
    const { textOf } = convert({ "a.network": "[Network]\nInterfaceName=br-shop\nNetworkDeleteOnStop=yes\n" });
    expect(textOf("a-network.service")).toContain('\\"bridge\\":\\"br-shop\\"');
  });
});

describe("templates", () => {
  const files = {
    "data@.volume": "[Volume]\n",
    "net@.network": "[Network]\nIPv6=yes\n",
    "app@.pod": "[Pod]\nNetwork=net@.network\n",
    "web@.container": `${WEB}Pod=app@.pod\nVolume=data@.volume:/data\n`,
    "one.container": `${WEB}Network=net@.network\nVolume=data@.volume:/data\n`,
  };

  it("have services and names with an instance", () => {
    const { names, settings } = convert(files);
    expect(names).toEqual([
      "net-network@.service",
      "data-volume@.service",
      "app-pod@.service",
      "web@.service",
      "one.service",
    ]);
    expect(settings("web@.service", "Requires", "BindsTo")).toEqual([
      "Requires=data-volume@.service",
      "BindsTo=app-pod@.service",
    ]);
    expect(settings("web@.service", "ExecStartPre")[0]).toContain("source=/var/lib/rkt/volumes/systemd-data-%i ");
    expect(settings("app-pod@.service", "ExecStart")[0]).toContain("--net=systemd-net-%i:");
    // systemd starts data-volume@one.service for one.service.
    expect(settings("one.service", "ExecStartPre")[0]).toContain("source=/var/lib/rkt/volumes/systemd-data-%p ");
  });

  it("have the same names when a file is converted alone", () => {
    const path = "/tmp/web@.container";
    const text = `${WEB}Network=net@.network\nVolume=data@.volume:/data\n`;
    const [service] = convertQuadletFiles([{ path, text }], { isPartial: true }).services;
    expect(service?.text).toContain("Requires=net-network@.service\n");
    expect(service?.text).toContain("--net=systemd-net-%i:");
    expect(service?.text).toContain("volumes/systemd-data-%i ");
  });

  it("keep the addresses of their networks from the subnets of other files", () => {
    const range = (all: Readonly<Record<string, string>>) =>
      /subnet\\":\\"(10\.\d+)\.<n>\.0\/24/.exec(convert(all).textOf("net-network@.service"))?.[1];
    const first = range(files);
    expect(first).toMatch(/^10\.\d+$/);
    expect(range({ ...files, "a.network": `[Network]\nSubnet=${first}.7.0/24\n` })).not.toBe(first);
  });
});

describe("images", () => {
  it.each([
    ["Retry=3\nRetryDelay=5s", ["/usr/bin/rkt fetch web:1"]],
    ["Policy=always", ["/usr/bin/rkt fetch web:1"]],
    ["Policy=missing", ["/usr/bin/rkt fetch --pull-policy=new web:1"]],
    ["Policy=never", ["/usr/bin/rkt fetch --pull-policy=never web:1"]],
    ["Policy=newer", ["-/usr/bin/rkt fetch web:1", "/usr/bin/rkt fetch --pull-policy=new web:1"]],
  ])("are fetched with %j", (lines, commands) => {
    const { settings } = convert({ "a.image": `[Image]\nImage=web:1\n${lines}\n` });
    expect(settings("a-image.service", "ExecStart")).toEqual(commands.map((command) => `ExecStart=${command}`));
  });
});

describe("errors", () => {
  it("do not follow from a missing file when not all files are known", () => {
    const path = "/tmp/web.container";
    const input = { path, text: `${WEB}Network=shop.network\n` };
    const { services, warnings } = convertQuadletFiles([input], { isPartial: true });
    expect(services[0]?.text).toContain("--net=systemd-shop:");
    expect(services[0]?.text).toContain("Requires=shop-network.service\n");
    expect(warnings).toEqual([
      { path, message: `${path}:3: needs shop.network, which is not in a directory of Quadlet files` },
    ]);
  });

  it("leave out a file and those that need it, and no others", () => {
    const { names, refusals } = convert({
      "bad.network": "[Network]\nGateway=10.0.0.1\n",
      "needs.container": `${WEB}Network=bad.network\n`,
      "missing.container": `${WEB}Volume=gone.volume:/x\n`,
      "binary.container": "\0",
      "good.container": WEB,
    });
    expect(names).toEqual(["good.service"]);
    expect(refusals).toEqual([
      expect.stringContaining("bad.network:2: Gateway= "),
      "needs.container:3: needs bad.network, which has an error",
      "missing.container:3: needs gone.volume, which is not in a directory of Quadlet files",
      expect.stringContaining("binary.container:1: "),
    ]);
  });

  it("report what to write instead of .kube and .build files", () => {
    const { refusals } = convert({
      "a.kube": "[Kube]\n",
      "b.build": "[Build]\n",
      "c.container": "[Container]\nImage=b.build\n",
    });
    expect(refusals).toEqual([
      expect.stringMatching(/^b\.build: rkt does not build images: /),
      expect.stringMatching(/^a\.kube: .* write a \.container file/),
      expect.stringMatching(/^c\.container:2: Image= .*builds no images/),
    ]);
  });

  it("uses the file of the first directory, and one service of each name", () => {
    const { services, refusals } = convert({
      "/run/containers/systemd/web.container": WEB,
      "web.container": "[Container]\n",
      "twin.container": `${WEB}ServiceName=web\n`,
    });
    expect(services.map(({ source }) => source)).toEqual(["/run/containers/systemd/web.container"]);
    expect(refusals).toEqual([
      "twin.container: web.service is already made from /run/containers/systemd/web.container",
    ]);
  });
});
