import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { parseContainerFile } from "../index.ts";
import type { QuadletResolver } from "./container.ts";
import { CONTAINER_KEYS } from "./keys.ts";

const FILE = "/etc/containers/systemd/web.container";

function parse(lines: string, resolve?: QuadletResolver) {
  const text = `[Container]\nImage=web:1\n${lines}\n`;
  return parseContainerFile("web", text, FILE, resolve === undefined ? {} : { resolve });
}

/** Returns the arguments that follow from some lines, without those of every container. */
function argumentsOf(lines: string): string {
  const usual = ["web:1", "--name=web", "--no-new-privileges=false"];
  return parse(lines)
    .arguments.filter((word) => !usual.includes(word))
    .join(" ");
}

describe("keys of [Container] and their arguments", () => {
  it.each([
    // Lists: several values a line, repeated keys, an empty assignment
    [
      "AddCapability=net_admin CAP_SYS_TIME\nAddCapability=NET_RAW",
      "--caps-add=NET_ADMIN --caps-add=CAP_SYS_TIME --caps-add=NET_RAW",
    ],
    ["DropCapability=ALL\nAddCapability=NET_BIND_SERVICE", "--caps-remove=ALL --caps-add=NET_BIND_SERVICE"],
    [
      "Sysctl=net.core.somaxconn=1024 net.ipv4.tcp_syncookies=1",
      "--sysctl=net.core.somaxconn=1024 --sysctl=net.ipv4.tcp_syncookies=1",
    ],
    [
      "DNS=10.0.0.1\nDNS=\nDNS=10.0.0.2\nDNSSearch=a.example\nDNSOption=ndots:1",
      "--dns=10.0.0.2 --dns-search=a.example --dns-opt=ndots:1",
    ],
    ["GroupAdd=10\nGroupAdd=video", "--supplementary-gids=10 --supplementary-gids=video"],
    ["Ulimit=nofile=1024:4096\nUlimit=memlock=-1:-1", "--rlimit=nofile=1024:4096 --rlimit=memlock=-1:-1"],
    // Words and quotes
    [
      'Label=a.b=true "rule=Host(`web.example`) && x"',
      "--annotation=a.b=true --annotation=rule=Host(`web.example`) && x",
    ],
    ["Annotation=a=1", "--annotation=a=1"],
    ["AutoUpdate=registry", "--annotation=io.containers.autoupdate=registry"],
    ["AutoUpdate=disabled", ""],
    [
      'Environment=spring.profiles.active=prod JAVA="-Xms1m -Xmx2m"',
      "--environment=spring.profiles.active=prod --environment=JAVA=-Xms1m -Xmx2m",
    ],
    ["Entrypoint=/bin/sh\nExec=-c 'echo \"hi you\"'", '--exec=/bin/sh -- -c echo "hi you"'],
    ['Entrypoint=["/usr/bin/tini","--"]\nExec=web', "--exec=/usr/bin/tini -- -- web"],
    ["Exec=a\nExec=b c", "-- b c"],
    ['Exec=a \\\n  # why\n  "b \\ \n   c"', "-- a b c"],
    ["EnvironmentHost=True", "--inherit-env"],
    // Health checks
    [
      "HealthCmd=CMD-SHELL wget -q x || exit 1\nHealthInterval=disable\nHealthTimeout=10s\nHealthRetries=5\nHealthStartPeriod=1m30s",
      "--health-cmd=CMD-SHELL wget -q x || exit 1 --health-interval=disable --health-timeout=10s --health-retries=5 --health-start-period=1m30s",
    ],
    [
      "HealthOnFailure=kill\nHealthStartupCmd=up\nHealthStartupSuccess=2\nNotify=healthy\nHealthMaxLogSize=0",
      "--health-on-failure=kill --health-startup-cmd=up --health-startup-success=2 --health-notify",
    ],
    ["Timezone=Europe/Bonn", "--environment=TZ=Europe/Bonn"],
    // Paths
    [
      "EnvironmentFile=web.env\nEnvironmentFile=%h/a.env",
      "--set-env-file=/etc/containers/systemd/web.env --set-env-file=%h/a.env",
    ],
    [
      "EnvironmentFile=./%n.env\nEnvironmentFile=../b.env",
      "--set-env-file=/etc/containers/systemd/%n.env --set-env-file=/etc/containers/b.env",
    ],
    // Users
    ["User=1000:100", "--user=1000 --group=100"],
    ["User=web\nGroup=www", "--user=web --group=www"],
    ["UserNS=keep-id:uid=65532,gid=65531", "--uidmap=0:0:4294967295 --user=65532 --group=65531"],
    ["UserNS=auto:size=28", "--private-users"],
    ["UserNS=auto:uidmapping=33:3000:1,gidmapping=33:3000:1", "--private-users --uidmap=33:3000:1 --gidmap=33:3000:1"],
    ["UIDMap=0:10000:10\nUIDMap=+5:1:1\nGIDMap=0:10000:10", "--uidmap=0:10000:10 --uidmap=+5:1:1 --gidmap=0:10000:10"],
    ["RemapUsers=manual\nRemapUid=0:10000:10", "--uidmap=0:10000:10"],
    [
      "PodmanArgs=--ipc=host --pid host --cgroupns=host",
      "--cgroupns=host --ipc=host --pid=host --annotation=rkt.apparmor=keelson-container",
    ],
    ["UserNS=keep-id\nUserNS=host", ""],
    ["AppArmor=unconfined\nHttpProxy=false", "--annotation=rkt.apparmor=unconfined"],
    ["AppArmor=web\nAddCapability=SYS_ADMIN", "--caps-add=SYS_ADMIN --annotation=rkt.apparmor=web"],
    ["PodmanArgs=--security-opt apparmor:unconfined", "--annotation=rkt.apparmor=unconfined"],
    ["AddCapability=SYS_ADMIN", "--caps-add=SYS_ADMIN --annotation=rkt.apparmor=keelson-container"],
    [
      "Volume=%t/dbus:/bus",
      "--volume=v0,kind=host,source=%t/dbus --mount=volume=v0,target=/bus --annotation=rkt.apparmor=keelson-container",
    ],
    // One value each
    ["WorkingDir=/srv\nStopSignal=SIGINT\nStopTimeout=30", "--working-dir=/srv --stop-signal=SIGINT --stop-timeout=30"],
    ['HostName="web.example"', "--hostname=web.example"],
    [
      "AddHost=db;cache:10.0.0.3\nAddHost=host.docker.internal:host-gateway",
      "--hosts-entry=10.0.0.3=db --hosts-entry=10.0.0.3=cache --hosts-entry=host-gateway=host.docker.internal",
    ],
    ["Pull=newer", "--pull-policy=update"],
    ["Pull=always", "--pull-policy=always"],
    ["ReadOnly=yes", "--readonly-rootfs"],
    ["SeccompProfile=unconfined", "--seccomp=none"],
    ["SeccompProfile=web.json", "--seccomp=/etc/containers/systemd/web.json"],
    ["Unmask=ALL", "--insecure-options=paths --annotation=rkt.apparmor=keelson-container"],
    [
      "Mask=/proc/a:/proc/b\nUnmask=/proc/*",
      "--mask=/proc/a --mask=/proc/b --unmask=/proc/* --annotation=rkt.apparmor=keelson-container",
    ],
    ["ReadOnly=yes\nReadOnlyTmpfs=no", "--readonly-rootfs --readonly-tmpfs=false"],
    ["AddDevice=/dev/kvm\nAddDevice=-/dev/dri:/dev/dri:rw", "--device=/dev/kvm --device=-/dev/dri:/dev/dri:rw"],
    ["Secret=key\nSecret=pw,type=env,target=PASSWORD", "--secret=key --secret=pw,type=env,target=PASSWORD"],
    [
      "HealthCmd=curl localhost || exit 1\nHealthStartPeriod=15s",
      "--health-cmd=curl localhost || exit 1 --health-start-period=15s",
    ],
    // PodmanArgs= stands for the other keys
    [
      'PodmanArgs=--cap-drop=NET_RAW --memory 1g -e "A=b c" --security-opt no-new-privileges',
      "--environment=A=b c --caps-remove=NET_RAW",
    ],
    [
      "PodmanArgs=--sysctl=net.core.somaxconn=1\nSysctl=net.core.somaxconn=2",
      "--sysctl=net.core.somaxconn=2 --sysctl=net.core.somaxconn=1",
    ],
  ])("%j", (lines, expected) => {
    expect(argumentsOf(lines).replace(" --no-new-privileges=true", "")).toBe(expected);
  });

  it.each([
    ["NoNewPrivileges=true", "--no-new-privileges=true"],
    ["", "--no-new-privileges=false"],
  ])("%j allows or forbids new privileges", (lines, flag) => {
    expect(parse(lines).arguments).toContain(flag);
  });
});

describe("keys of [Container] that systemd implements", () => {
  it.each([
    ["Memory=512m", { MemoryMax: String(512 * 2 ** 20) }],
    ["Memory=1G", { MemoryMax: String(2 ** 30) }],
    ["PodmanArgs=--memory=1.5gb", { MemoryMax: String(1.5 * 2 ** 30) }],
    ["Cpus=0.5", { CPUQuota: "50%" }],
    ["PidsLimit=100", { TasksMax: "100" }],
    ["PidsLimit=-1", { TasksMax: "infinity" }],
    ["StopTimeout=600", { TimeoutStopSec: "660s" }],
    ["Notify=True", { Type: "notify" }],
    ["Notify=healthy", { Type: "notify" }],
    [
      'ReloadCmd="/some/binary file" --arg1 \\\n  "arg 2"',
      { ExecReload: '/usr/bin/rkt exec %N "/some/binary file" --arg1 "arg 2"' },
    ],
    ["ReloadSignal=SIGHUP", { ExecReload: "/bin/kill -1 $MAINPID" }],
    ["LogDriver=none", { StandardOutput: "null", StandardError: "null" }],
    ["LogOpt=max-size=20m\nLogOpt=tag=shop", { SyslogIdentifier: "shop" }],
    ["PodmanArgs=--log-driver=journald --log-opt tag=shop-%i", { SyslogIdentifier: "shop-%i" }],
    ["AddDevice=/dev/dri/", { DeviceAllow: "char-drm rwm" }],
    ["PodmanArgs=--privileged\nAddDevice=/dev/kvm", { DevicePolicy: "auto", DeviceAllow: "" }],
    ["PodmanArgs='--device-cgroup-rule=c 189:* rw'", { DeviceAllow: "char-usb_device rw" }],
    ["PodmanArgs='--device-cgroup-rule=c 10:200 rwm'", { DeviceAllow: "/dev/char/10:200 rwm" }],
    ["PodmanArgs=--cpu-shares=1024 --cpuset-cpus=0-3", { CPUWeight: "39", AllowedCPUs: "0-3" }],
    [
      "PodmanArgs=--memory=1g --memory-swap=3g --memory-reservation=64m",
      { MemorySwapMax: String(2 ** 31), MemoryLow: String(2 ** 26) },
    ],
    ["AddDevice=/dev/net/tun:/dev/net/tun:rw", { DeviceAllow: "/dev/net/tun rw" }],
  ])("%j", (lines, settings) => expect(Object.fromEntries(parse(lines).settings)).toMatchObject(settings));
});

describe("data of a .container file", () => {
  it("has the pod", () => {
    expect(parse("Pod=shop.pod\nStartWithPod=no")).toMatchObject({
      pod: { file: "shop.pod", startsWithPod: false },
      references: ["shop.pod"],
      hasOwnNetwork: false,
    });
  });

  it("has the name by which other containers find this one", () => {
    expect(argumentsOf("Network=shop\nContainerName=front")).toBe(
      "--net=shop:ALIAS=front --annotation=rkt.container-name=front",
    );
    const template = parseContainerFile("web@", "[Container]\nImage=a\nNetwork=shop\n");
    expect(template.arguments).toContain("--net=shop:ALIAS=systemd-web_%i");
  });

  it("takes the image from an .image file", () => {
    const text = "[Container]\nImage=web.image\n";
    const container = parseContainerFile("web", text, FILE, { resolve: () => "registry.example/web:2" });
    expect(container.references).toEqual(["web.image"]);
    expect(container.arguments[0]).toBe("registry.example/web:2");
    expect(() => parseContainerFile("web", text)).toThrow("web.container:2: Image= needs the file web.image");
  });
});

describe("refused lines", () => {
  it.each([
    ["Memory=lots", 'Memory= "lots" is not a size'],
    ["ReadOnly=perhaps", 'ReadOnly= "perhaps" is neither true nor false'],
    ["CPUQuota=5%", "CPUQuota= is not known in [Container]; settings of systemd"],
    ["Rootfs=/srv/root", "Rootfs= is not supported"],
    ["Sysctl=x", 'Sysctl= "x" is not KEY=VALUE'],
    ['Exec=sh -c "x', "Exec= the quote"],
    ["Exec=a --- b", "Exec= has the word ---"],
    ["Entrypoint=[1]", 'Entrypoint= "[1]" is not a JSON list'],
    ["PublishPort=80:80\nPublishPort=80:81", 'PublishPort= "80" is published twice'],
    ["Network=host\nSysctl=net.core.somaxconn=1", "Sysctl= net.* with --net=host would change"],
    ["Volume=/a:/a\nTmpfs=/a", 'Tmpfs= "/a" has two volumes'],
    ["UserNS=ns:/run/x", "UserNS= ns is not supported"],
    ["UserNS=auto:uid=5", "UserNS= has uid="],
    ["UIDMap=0:10000:10\nUIDMap=5:1", 'UIDMap= "5:1:1" overlaps another range'],
    ["UIDMap=0", 'UIDMap= "0" is not ID:HOSTID[:COUNT]'],
    ["SubUIDMap=web", "SubUIDMap= is not supported: write the IDs"],
    ["Secret=a,type=env,uid=1", "Secret= a secret of type=env is no file and has no uid="],
    ["HealthInterval=often", 'HealthInterval= "often" is not a duration'],
    ["HealthOnFailure=panic", 'HealthOnFailure= "panic" is none of'],
    ["HealthCmd=none\nNotify=healthy", "Notify= waits for a health check"],
    ["AutoUpdate=weekly", 'AutoUpdate= "weekly" is neither'],
    ["Pod=shop", 'Pod= "shop" is not the name of a .pod file'],
    ["ContainerName=a b", 'ContainerName= "a b" is not a name'],
    ["AddDevice=kvm", 'AddDevice= "kvm" is not /dev/NAME'],
    ["PodmanArgs=--device-cgroup-rule=a", 'PodmanArgs= --device-cgroup-rule "a" is not a rule'],
    ["PodmanArgs=--cap-add=nope", 'PodmanArgs= --cap-add "NOPE" is not a capability'],
    ["PodmanArgs=--quiet 226:* rwm", "PodmanArgs= has 226:*, which is no flag; a value with blanks needs quotes"],
    ["PodmanArgs=--memory", "PodmanArgs= --memory needs a value"],
    ["PodmanArgs=--security-opt apparmor=*", 'PodmanArgs= --security-opt "*" is neither unconfined'],
    ["PodmanArgs=--security-opt systempaths=unconfined", "PodmanArgs= --security-opt=systempaths is not supported"],
    ["PodmanArgs=--cpuset-cpus=all", 'PodmanArgs= --cpuset-cpus "all" is not a number or a list'],
    ["PodmanArgs=--memory-swap=1g", "PodmanArgs= --memory-swap needs --memory"],
    ["AppArmor=a b", 'AppArmor= "a b" is neither unconfined'],
    ["ReloadSignal=again", 'ReloadSignal= "again" is not a signal'],
    ["ReloadCmd=x\nReloadSignal=HUP", "ReloadSignal= and ReloadCmd= exclude each other"],
    ["Pull=sometimes", 'Pull= "sometimes" is none of'],
  ])("%j", (lines, message) => {
    const line = 2 + lines.split("\n").length;
    expect(() => parse(lines)).toThrow(`${FILE}:${line}: ${message}`);
  });
});

describe("lines without an effect", () => {
  it.each([
    ["SecurityLabelDisable=true", "SecurityLabelDisable", "SELinux"],
    ["GlobalArgs=--log-level=debug", "GlobalArgs", "podman itself"],
    ["PodmanArgs=--log-opt max-size=20m", "LogOpt", "journald.conf"],
    ["LogOpt=tag={{.Name}}", "LogOpt", "is a template"],
    ["PodmanArgs=--sig-proxy=false --image-volume=ignore", "PodmanArgs", "--sig-proxy has no effect"],
    ["PodmanArgs=--privileged", "Privileged", "AddDevice="],
    ["Environment=ND_SCAN=@every 1h", "Environment", '"1h" has no effect, because it is not NAME=VALUE'],
    ["Environment=A=--x=1 --y=2", "Environment", '"--y=2" has no effect'],
    ["UserNS=auto\nAddCapability=NET_ADMIN", "AddCapability", "cannot change its network"],
    ["Label=lonely", "Label", "is not NAME=VALUE"],
    ["Network=host\nPublishPort=80:80", "PublishPort", "no network of its own"],
    ["ExposeHostPort=80", "ExposeHostPort", "PublishPort="],
    ["[Service]\nRestart=unless-stopped", "Restart", "write Restart=always"],
  ])("%j is accepted with a warning", (lines, key, text) => {
    expect(parse(lines).warnings).toContainEqual(expect.objectContaining({ key, text: expect.stringContaining(text) }));
  });
});

it("documents every key", () => {
  const text = readFileSync(new URL("../../CONTAINER-FILES.md", import.meta.url), "utf8");
  expect(CONTAINER_KEYS.filter((key) => !text.includes(`\`${key}=\``))).toEqual([]);
});
