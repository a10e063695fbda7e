// The scripts of /usr/lib/rkt on plain directories, without containers. Each test has a mount namespace of its own.
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { run } from "@keelson/host/command";
import { tempDir } from "@keelson/testkit";
import { describe, expect, it } from "vitest";
import { parseRunArguments } from "../src/core/run-arguments.ts";
import { LAYOUT_VERSION, readInputs } from "../src/service/unit-inputs.ts";
import { SCRIPTS } from "./harness/machine.ts";

const isRoot = process.getuid?.() === 0;
if (!isRoot) process.stderr.write("skipping the tests of the start scripts: only root can mount\n");

/** Runs a shell script where /run and /var/lib are empty. `$T` is the test's directory, `$S` that of the scripts. */
async function shell(directory: string, script: string, ...namespaces: readonly string[]): Promise<string> {
  const mounts = "mount -t tmpfs t /run; mkdir -p /run/rkt/mnt/rootfs; mount -t tmpfs t /var/lib; ";
  const env = { PATH: `${join(directory, "bin")}:${process.env["PATH"] ?? ""}`, T: directory, S: SCRIPTS };
  const argv = [
    "unshare",
    "--mount",
    "--propagation=private",
    ...namespaces,
    "--",
    "sh",
    "-euc",
    mounts + script,
  ] as const;
  return (await run(argv, { env, timeoutMs: 60_000 })).stdout;
}

/** An image with a directory /data that belongs to user 1000, and links. */
const IMAGE = `root=/run/rkt/mnt/rootfs
mkdir -p $root/data/sub $root/run/x; echo seed >$root/data/seed; chown -R 1000:1001 $root/data; chmod 750 $root/data
ln -s /run $root/var; chown 5:6 $root/run/x; ln -s ../../../../data $root/up; ln -s loop $root/loop
volumes=/var/lib/rkt/volumes; pod=/var/lib/rkt/pod; mkdir -p $volumes $pod/apps/app; : >$pod/apps/app/start
list() { printf '%s\\n' "$@" >$pod/apps/app/volumes; }
fill() { $S/rt-volumes start $pod app; }
`;

if (!isRoot) process.stdout.write("skipped: the scripts of pods: a mount namespace needs root\n");

it.skipIf(!isRoot)("rt-create creates a network and volumes for several containers at the same time", async () => {
  await using work = await tempDir("create");
  const script = `for i in $(seq 10); do
      $S/rt-create network shop '{}' & $S/rt-create volume /var/lib/v/a & $S/rt-create volume /var/lib/v/b 5:6 &
    done 2>$T/errors; wait; cat $T/errors /run/rkt/net.d/*; ls /run/rkt/net.d /var/lib/v`;
  expect(await shell(work.path, script)).toBe("{}\n/run/rkt/net.d:\nshop.conflist\n\n/var/lib/v:\na\nb\n");
});

it.skipIf(!isRoot)("rt-create delivers files to a directory that the first deploy did not send", async () => {
  await using work = await tempDir("later");
  const script = `d=/var/lib/rkt/projects/shop/inbox; $S/rt-create directory $d 0:0
    mkdir /run/sent; echo scan >/run/sent/a; $S/rt-create directory $d 0:0 /run/sent; cat $d/a`;
  expect(await shell(work.path, script)).toBe("scan\n");
});

it.skipIf(!isRoot)("rt-create neither deletes nor adds nor changes a file that came from Docker", async () => {
  await using work = await tempDir("takeover");
  const script = `p=/var/lib/rkt/projects/shop; mkdir -p /run/sent /var/lib/rkt/takeovers; echo old >/run/sent/photo
    send() { for d in uploads uploads/in; do $S/rt-create directory $p/$d 0:0 /run/sent; done
      $S/rt-create file $p/db 0:0 644 /run/sent/$1; }
    send photo; echo "{\\"paths\\": [\\"$p/uploads\\", \\"$p/db\\"]}" >/var/lib/rkt/takeovers/shop.json
    rm /run/sent/photo; echo new >/run/sent/job; send job; cd $p; grep -r . | sort
    $S/rt-create existing $p/db; $S/rt-create existing $p/gone 2>/dev/null || echo refused`;
  expect(await shell(work.path, script)).toBe("db:old\nuploads/in/photo:old\nuploads/photo:old\nrefused\n");
});

it.skipIf(!isRoot)("rt-forward removes Docker's saved rules for the ports of a takeover, and no others", async () => {
  await using work = await tempDir("forward");
  const portMappings = [
    { hostPort: 8080, containerPort: 80, protocol: "tcp" },
    { hostPort: 53, containerPort: 53, protocol: "udp", hostIP: "127.0.0.1" },
  ];
  await writeFile(work.join("portmap"), JSON.stringify({ runtimeConfig: { portMappings } }));
  const script = `. $S/rt-forward; ON_MACHINE=; net=/run/pod/net/0-fleet.shop; mkdir -p $net /var/lib/rkt/takeovers
    cp $T/portmap $net/01-portmap; echo '"keepsPorts": true' >/var/lib/rkt/takeovers/shop.json; iptables -t nat -N DOCKER
    publish() { iptables -t nat -A DOCKER -d $1 ! -i br-a -p $2 --dport $3 -j DNAT --to-destination 172.18.0.2:$4; }
    publish 0.0.0.0/0 tcp 8080 1; publish 127.0.0.1 udp 53 2
    publish 0.0.0.0/0 udp 8080 3; publish 192.0.2.1 udp 53 4; publish 0.0.0.0/0 tcp 808 5
    drop_stale_ports /run/pod uuid; iptables -t nat -S DOCKER | sed -n 's/.*://p' | xargs`;
  expect(await shell(work.path, script, "--net")).toBe("3 4 5\n");
});

it.skipIf(!isRoot)("rt-forward removes the saved ports of containers that are gone, even if no pod runs", async () => {
  await using work = await tempDir("saved");
  const script = `. $S/rt-forward; ON_MACHINE=; mkdir -p /var/lib/rkt/takeovers /run/rkt/net/running
    nat() { iptables -t nat "$@"; }; nat -N DOCKER; nat -N CNI-HOSTPORT-DNAT
    for n in 18 19; do ip link add br-$n up type bridge; ip address add 172.$n.0.1/16 dev br-$n; done
    ip link add container master br-18 type veth
    for n in 18 19 20; do nat -A DOCKER -p tcp --dport $n -j DNAT --to-destination 172.$n.0.2:$n; done
    publish() { nat -N CNI-$2; nat -A CNI-HOSTPORT-DNAT -m comment --comment "dnat name: \\"$1\\" id: \\"$2\\"" -j CNI-$2; }
    publish fleet.shop running; publish fleet.shop gone; publish podman foreign
    drop_ports_of_pods; drop_dead_ports_of_docker
    nat -S DOCKER | sed -n 's/.*://p'; nat -S CNI-HOSTPORT-DNAT | sed -n 's/.*-j CNI-//p'`;
  expect(await shell(work.path, script, "--net")).toBe("18\nrunning\nforeign\n");
});

it.skipIf(!isRoot)("rt-forward keeps a pod of a takeover apart from Docker's networks until it stops", async () => {
  await using work = await tempDir("isolation");
  const script = `. $S/rt-forward; ON_MACHINE=; net=/run/pod/net/0-fleet.shop; mkdir -p $net /var/lib/rkt/takeovers
    : >$net/00-bridge; record=/var/lib/rkt/takeovers/shop.json; echo '"keepsPorts": true' >$record
    show() { iptables -S $1 | sed -n 's/.* -j //p' | xargs; }; result='{"address": "172.16.64.2/24"}'
    forward_rules -A uuid $net "$result"; show FORWARD; show RKT-DOCKER
    rm $record; forward_rules -D uuid $net "$result"; show FORWARD`;
  expect((await shell(work.path, script, "--net")).split("\n")).toEqual([
    "DOCKER-USER DROP RKT-DOCKER ACCEPT ACCEPT",
    "DOCKER-ISOLATION-STAGE-1 DOCKER-ISOLATION-STAGE-2 DOCKER",
    "DOCKER-USER",
    "",
  ]);
});

it.skipIf(!isRoot)("rt-forward applies DOCKER-USER on a machine to which a takeover's service has moved", async () => {
  await using work = await tempDir("moved");
  const script = `. $S/rt-forward; ON_MACHINE=; net=/run/pod/net/0-fleet.shop
    mkdir -p $net /var/lib/rkt/projects/.pins/shop.from-docker; : >$net/00-bridge
    show() { iptables -S FORWARD | sed -n 's/.* -j //p' | xargs; }; result='{"address": "172.16.64.2/24"}'
    forward_rules -A uuid $net "$result"; show; forward_rules -D uuid $net "$result"; show`;
  expect(await shell(work.path, script, "--net")).toBe("DOCKER-USER DROP RKT-DOCKER ACCEPT ACCEPT\nDOCKER-USER\n");
});

it.skipIf(!isRoot)("rt-create follows a later chown or chmod, unless the directory has been written to", async () => {
  await using work = await tempDir("access");
  const script = `mkdir /run/sent; echo a >/run/sent/a; p=/var/lib/rkt/projects/shop
    $S/rt-create directory $p/missing 0:0; $S/rt-create directory $p/open 0:0
    for d in sent used; do $S/rt-create directory $p/$d 0:0 /run/sent; done; : >$p/used/data
    for d in missing sent used; do $S/rt-create directory $p/$d 5:6 /run/sent; echo $d $(stat -c %u $p/$d $p/$d/a); done
    RKT_MODE=a+rwX $S/rt-create directory $p/open 0:0 /run/sent; stat -c %a $p/open`;
  expect(await shell(work.path, script)).toBe("missing 5 5\nsent 5 5\nused 0 0\n777\n");
});

it.skipIf(!isRoot)("rt-create updates a file in place until a container changes it", async () => {
  await using work = await tempDir("file");
  const script = `f=/var/lib/rkt/projects/shop/a; send() { echo $1 >/run/sent; $S/rt-create file $f 5:6 640 /run/sent; cat $f; }
    send one; ln $f /var/lib/mounted; send two; cat /var/lib/mounted; stat -c '%u %a' $f
    list=$(echo /var/lib/rkt/sent/*); echo interrupted >$list.new; printf inter >$f; send three
    echo written >$f; send three; send four | tail -1
    rm $f; ln -s /run/sent $f; $S/rt-create file $f 5:6 640 /run/sent 2>/dev/null || echo refused`;
  expect(await shell(work.path, script)).toBe("one\ntwo\ntwo\n5 640\nthree\nwritten\nwritten\nrefused\n");
});

describe.skipIf(!isRoot)("rt-create inside a volume", () => {
  const VOLUME = `v=/var/lib/rkt/projects/shop/data; mkdir -p $v/sub /run/private /run/sent $T/bin
    echo old >/run/private/file; chmod 600 /run/private/file; echo old >/run/sent/file\n`;

  // Each case replaces one name with a link just before rt-create runs a program, as a running container could.
  it.for([
    ["the parent of a new directory", "", "rm", "sub", "", "directory $v/sub/new 5:6 /run/sent"],
    ["a new directory", "", "chown", "sub/.new-new", "", "directory $v/sub/new 5:6 /run/sent"],
    [
      "an existing directory",
      "directory $v/sub/new 0:0 /run/sent",
      "b2sum",
      "sub/new",
      "",
      "directory $v/sub/new 5:6 /run/sent",
    ],
    ["the parent of a new file", "", "b2sum", "sub", "", "file $v/sub/new 5:6 666 /run/sent/file"],
    ["a new file", "", "chown", "sub/.new-new", "/file", "file $v/sub/new 5:6 666 /run/sent/file"],
    [
      "an existing file",
      "file $v/sub/new 0:0 644 /run/sent/file",
      "cp",
      "sub/new",
      "/file",
      "file $v/sub/new 5:6 666 /run/sent/file",
    ],
  ])("follows no link that replaces %s", async ([, first, program, name, target, command]) => {
    await using work = await tempDir("swap");
    const script = `${VOLUME}
      if [ -n "${first}" ]; then $S/rt-create ${first}; fi
      echo new >/run/sent/file
      cat >$T/swap <<END
#!/bin/sh
mv -T $v/${name} $v/moved && ln -s /run/private${target} $v/${name}
exec $(command -v ${program}) "\\$@"
END
      describe() { stat -c '%n %u %a' /run/private /run/private/*; cat /run/private/file; }
      describe >$T/before
      install $T/swap $T/bin/${program}
      RKT_MODE=a+rwX $S/rt-create ${command} >/dev/null 2>&1 || true
      describe | diff $T/before - || true
      readlink $v/${name}`;
    expect(await shell(work.path, script)).toBe(`/run/private${target}\n`);
  });

  it("follows no link in a file system that is mounted in the volume", async () => {
    await using work = await tempDir("nested");
    const script = `${VOLUME}
      disk="$v/a disk"; mkdir "$disk"; mount -t tmpfs t "$disk"
      printf '#!/bin/sh\\nrmdir "%s" && ln -s /run/private "%s"\\n' "$disk/sub" "$disk/sub" >$T/bin/rm; chmod +x $T/bin/rm
      $S/rt-create directory "$disk/sub/new" 5:6 2>/dev/null || echo refused; ls /run/private`;
    expect(await shell(work.path, script)).toBe("refused\nfile\n");
  });

  it("updates files behind links that stay in the volume, and leaves no mount", async () => {
    await using work = await tempDir("inside");
    const script = `${VOLUME}
      ln -s sub $v/link; mv $v /run/disk; ln -s /run/disk $v; findmnt >$T/mounts
      for text in one two; do
        echo $text >/run/sent/file
        $S/rt-create directory $v/link/a/b 5:6 /run/sent; $S/rt-create file $v/link/c 5:6 640 /run/sent/file
      done
      findmnt | diff $T/mounts -; cd /run/disk/sub; ls -A a/b; cat a/b/file c`;
    expect(await shell(work.path, script)).toBe("file\ntwo\ntwo\n");
  });
});

it.skipIf(!isRoot)("rt-create sets the mode of a new directory, but not of one that exists", async () => {
  await using work = await tempDir("mode");
  const script = `mkdir -m 700 /var/lib/old
    for d in /var/lib/new /var/lib/old; do RKT_MODE=a+rwX $S/rt-create directory $d 0:0; stat -c %a $d; done`;
  expect(await shell(work.path, script)).toBe("777\n700\n");
});

it.skipIf(!isRoot)(
  "rt-create updates the sent files that the container has not changed, and follows no link",
  async () => {
    await using work = await tempDir("seed");
    const script = `d=/var/lib/data; mkdir -p /run/sent/sub /run/outside; cd /run/sent
    deploy() { for f in "$@"; do echo $v >"$f"; done; printf "\\0$v\\n" >db; $S/rt-create directory $d 5:6 /run/sent >>$T/log; }
    v=one; deploy 'a b' edited deleted removed sub/x
    rm removed; v=two; deploy edited
    echo own >$d/edited; rm -r $d/deleted $d/sub; ln -s /run/outside $d/sub
    mkdir new; v=three; deploy 'a b' edited deleted sub/x sub/y new/z
    cd $d; grep -ra '' . /run/outside | tr -d '\\0' | sort; stat -c %u:%g 'a b' new new/z; grep -c 'is not updated' $T/log`;
    expect(await shell(work.path, script)).toBe(
      "./a b:three\n./db:two\n./edited:own\n./new/z:three\n5:6\n5:6\n5:6\n3\n",
    );
  },
);

describe.skipIf(!isRoot)("the subnet of a network", () => {
  /** `chosen NAME N` and `given NAME SUBNET [FIELDS]` create a network and print its subnet, or why it is refused. */
  const NETWORKS = `create() {
      json='{"name":"'$1'",'$3'"plugins":[{"bridge":"'$1'","isGateway":'\${4:-true}',"ipam":{"ranges":[[{"subnet":"'$2'"}]]}}]}'
      if $S/rt-create network $1 "$json" 2>&1; then sed 's/.*"subnet":"//; s/".*//' /run/rkt/net.d/$1.conflist; fi
    }
    chosen() { create $1 10.89.$2.0/24 '"chosenSubnet":"10.89.'$2'.0/24",'; }
    given() { create $1 $2 '' \${3:-}; }
    link() { ip link add name $1 type bridge; ip address add $2 dev $1; ip link set dev $1 up; }
    reboot() { rm -r /run/rkt/net.d; }
    `;
  const refusal = (text: string) => expect.stringMatching(`^rkt: network b: ${text}.*Subnet=`);

  it.each([
    ["differs from those of other networks", "chosen a 255; chosen b 255; chosen a 255", [255, 0, 255]],
    ["stays after a reboot, in any order", "chosen a 7; chosen b 7; reboot; chosen b 7; chosen a 7", [7, 8, 8, 7]],
    ["is not that of a network that has not started yet", "chosen a 7; reboot; chosen b 7", [7, 8]],
    ["is that of its running bridge", "link a 10.89.9.1/24; chosen a 7", [9]],
    [
      "avoids the routes of the machine",
      "link lan 10.89.6.1/23; ip route add 10.89.8.0/24 via 10.89.6.2; chosen a 7",
      [9],
    ],
    ["may be inside of a route that is wider than the pool", "link lan 10.0.0.1/8; chosen a 7", [7]],
    ["avoids those of Subnet=", "given a 10.89.0.0/20 >/dev/null; chosen b 7", [16]],
  ])("%s", async (_title, script, numbers) => {
    expect(await networks(script)).toEqual(numbers.map((n) => `10.89.${n}.0/24`));
  });

  it.each([
    ["given a 10.1.0.0/16; given b 10.1.2.0/24", refusal("10.1.2.0/24 overlaps 10.1.0.0/16 of the network a")],
    ["given a fd00:1::/48; given b fd00:1:0:2::/64", refusal("fd00:1:0:2::/64 overlaps fd00:1::/48 of the network a")],
    ["link lan 192.168.1.5/24; given b 192.168.1.0/24", refusal("192.168.1.0/24 overlaps .* of the interface lan")],
    ["link lan 10.89.0.5/16; chosen b 7", refusal("no subnet of 10.89.0.0/16 is free")],
    ["given a fd00:1::/64; given b fd00:2::/64", "fd00:2::/64"],
    ["link b 10.1.0.1/24; given b 10.1.0.0/24", "10.1.0.0/24"],
    // As macvlan and Internal= do, it gives the machine no route.
    ["link lan 192.168.1.5/24; given b 192.168.1.0/24 false", "192.168.1.0/24"],
  ])("is refused only if the machine would have two routes to it: %s", async (script, last) => {
    expect((await networks(script)).at(-1)).toEqual(last);
  });

  async function networks(script: string): Promise<string[]> {
    await using work = await tempDir("subnets");
    return (await shell(work.path, NETWORKS + script, "--net", "--pid", "--fork", "--mount-proc"))
      .trimEnd()
      .split("\n");
  }
});

describe.skipIf(!isRoot)("a new volume", () => {
  const volume = async (script: string) => {
    await using work = await tempDir("volumes");
    return (await shell(work.path, `${IMAGE}list $volumes/db /data 0:0\n${script}`)).trimEnd().split("\n");
  };

  it("gets the content, owner and mode that the image has at its mount point", async () => {
    expect(await volume("fill; stat -c '%u:%g %a' $volumes/db $volumes/db/seed; cat $volumes/db/seed")).toEqual([
      "1000:1001 750",
      "1000:1001 644",
      "seed",
    ]);
  });

  it("is filled once, also when an app has removed the content", async () => {
    expect(await volume("fill; rm -r $volumes/db/*; fill; ls -A $volumes/db; echo end")).toEqual(["end"]);
  });

  it("is filled again after it was deleted, or deleted and created again", async () => {
    const script =
      "fill; rm -r $volumes/db; fill; ls $volumes/db; rm -r $volumes/db; mkdir $volumes/x $volumes/db; fill; ls $volumes/db";
    expect(await volume(script)).toEqual(["seed", "sub", "seed", "sub"]);
  });

  it("keeps content that was there before", async () => {
    expect(await volume("mkdir $volumes/db; echo mine >$volumes/db/seed; fill; cat $volumes/db/*")).toEqual(["mine"]);
  });

  it("is filled completely after a crash during the copy", async () => {
    // The copy is killed when it has written one file of two.
    const script = `mkdir $T/bin; printf '#!/bin/sh\\necho par >%s/db/seed; kill -KILL $PPID' $volumes >$T/bin/cp; chmod 755 $T/bin/cp
      (fill) 2>/dev/null || echo killed; rm $T/bin/cp; fill; cat $volumes/db/seed; ls $volumes/db`;
    expect(await volume(script)).toEqual(["killed", "seed", "seed", "sub"]);
  });

  it.for(["seed", "sub"])("is not filled through a link at %s that an interrupted copy has left", async (name) => {
    const script = `mkdir -p $volumes/db $volumes/.filled /run/private/sub; echo old >/run/private/seed
      : >$root/data/sub/file; : >$volumes/.filled/.db; ln -s /run/private/${name} $volumes/db/${name}
      fill 2>/dev/null || :; cat /run/private/seed; stat -c %u /run/private/*; ls /run/private/sub`;
    expect(await volume(script)).toEqual(["old", "0", "0"]);
  });

  it("is filled by one of several pods that start at the same time", async () => {
    const script = "for i in 1 2 3 4; do fill & done; wait; ls $volumes/db; ls -A $volumes/.filled";
    expect(await volume(script)).toEqual(["seed", "sub", "db"]);
  });

  it("follows links of the image inside of the image only", async () => {
    const script = `list $volumes/a /var/x 0:0 $volumes/b /up 0:0 $volumes/c /none 7:8; fill
      stat -c '%u:%g' $volumes/a $volumes/c; ls $volumes/b; list $volumes/d /loop 0:0; fill 2>&1 || echo refused`;
    expect(await volume(script)).toEqual([
      "5:6",
      "7:8",
      "seed",
      "sub",
      "rkt: the image has too many links at /loop",
      "refused",
    ]);
  });
});

describe.skipIf(!isRoot)("rt-prepare", () => {
  /** A pod that was prepared with the arguments `a 'b c'`, an environment file and a directory of networks. rkt only prints. */
  const POD = `mkdir -p $T/bin $T/net.d; printf '#!/bin/sh\\necho "rkt $*"' >$T/bin/rkt; chmod 755 $T/bin/rkt
    pod=/var/lib/rkt/pods/named/web; mkdir -p $pod; printf '%s\\n' a 'b c' >$pod/arguments; echo A=1 >$T/env; echo {} >$T/net.d/1.conf
    b2sum $T/env $T/net.d/1.conf >$pod/inputs; echo "1 $T/net.d" >$pod/networks
    echo "absent $T/device" >$pod/devices; echo ${LAYOUT_VERSION} >$pod/layout
    prepare() { $S/rt-prepare web "$@"; }
    `;
  /** rt-prepare enters the network of PID 1. */
  const asMachine = async (directory: string, script: string) =>
    await shell(directory, script, "--pid", "--fork", "--mount-proc");
  const PREPARED = "rkt prepare --quiet --unit-pod=web a b c\n";

  it.each([
    ["nothing has changed", "", ""],
    ["an environment file has changed", "echo A=2 >$T/env; ", PREPARED],
    ["an environment file is gone", "rm $T/env; ", PREPARED],
    ["a network has changed", "echo '{ }' >$T/net.d/1.conf; ", PREPARED],
    ["there is a new network", "echo {} >$T/net.d/2.conflist; ", PREPARED],
    ["the directory has another new file", "echo {} >$T/net.d/README; ", ""],
    ["an optional device has appeared", "touch $T/device; ", PREPARED],
    ["an earlier release prepared the pod", "rm $pod/layout; ", PREPARED],
    ["there is no pod", "rm -r $pod; ", PREPARED],
  ])("decides whether rkt prepares the pod: %s", async (_title, change, output) => {
    await using work = await tempDir("prepare");
    expect(await asMachine(work.path, `${POD}${change}prepare a 'b c'`)).toBe(output);
  });

  it("prepares a pod with Pull=always at each start", async () => {
    await using work = await tempDir("prepare");
    const { devices } = await readInputs(parseRunArguments(["--pull-policy=always", "web"]).request, []);
    expect(await asMachine(work.path, `${POD}echo '${devices.join("\n")}' >$pod/devices; prepare a 'b c'`)).toBe(
      PREPARED,
    );
  });

  it("prepares the pod when its arguments have changed", async () => {
    await using work = await tempDir("prepare");
    expect(await asMachine(work.path, `${POD}prepare a b c`)).toBe(PREPARED);
  });

  it("does not take a flag with a line break for two flags of the existing pod", async () => {
    await using work = await tempDir("prepare");
    const script = `${POD}printf '%s\\n' --user=0 --caps-add=all >$pod/arguments; prepare "$(cat $pod/arguments)"`;
    expect(await asMachine(work.path, script)).toContain("rkt prepare");
  });

  it("fails when a secret is missing, and does not take an argument of the app for one", async () => {
    await using work = await tempDir("prepare");
    const missing = `${POD}prepare --secret=db,type=env a -- --secret=x 2>&1 || echo $?`;
    expect(await asMachine(work.path, missing)).toBe("rkt: there is no secret db (see: rkt secret create)\n254\n");
    const names = "/var/lib/rkt/secrets/names";
    const present = `${POD}mkdir -p ${names}; ln -s x ${names}/db; prepare --secret=db,type=env a -- --secret=x`;
    expect(await asMachine(work.path, present)).toContain("rkt prepare --quiet --unit-pod=web --secret=db,type=env a");
  });

  it("fails when a pod with Pull=newer cannot be prepared", async () => {
    await using work = await tempDir("prepare");
    const script = `${POD}echo --pull-policy=update >$pod/arguments; printf '\\nexit 1' >>$T/bin/rkt
      prepare --pull-policy=update || echo failed`;
    expect(await asMachine(work.path, script)).toMatch(/\nfailed\n$/);
  });

  it("uses the pod of an earlier release when that cannot be prepared again", async () => {
    await using work = await tempDir("prepare");
    const script = `${POD}rm $pod/layout; printf '\\nexit 1' >>$T/bin/rkt; prepare a 'b c' 2>&1 && echo started`;
    expect(await asMachine(work.path, script)).toContain("its pod of an earlier release is used\nstarted\n");
  });
});

describe.skipIf(!isRoot)("standard streams that are files", () => {
  /** Runs a command as rt-foreground does. */
  const CHILD = `child() { sh -c '. "$S/rt-lib"; . "$S/rt-streams"; forward_signals; run_child "$@"; exit "$status"' child "$@"; }
    cd $T; `;

  it("are not given to the app, but receive its output in order, and its status is kept", async () => {
    await using work = await tempDir("streams");
    const app = "echo 1; echo 2 >&2; echo 3; test -p /proc/self/fd/1 && test -p /proc/self/fd/2 && exit 7";
    expect(await shell(work.path, `${CHILD}child sh -c '${app}' >both 2>&1 || echo $?; ls /run/rkt/streams`)).toBe(
      "7\n",
    );
    expect(await readFile(join(work.path, "both"), "utf8")).toBe("1\n2\n3\n");
  });

  it("stay at the caller's position when the app reads them", async () => {
    await using work = await tempDir("streams");
    await writeFile(join(work.path, "in"), "1\n2\n3\n");
    expect(
      await shell(work.path, `${CHILD}{ read -r first; child cat; read -r second; echo "$first $second"; } <in`),
    ).toBe("2\n3\n1 2\n");
  });

  it("receive the last output of an app that a signal ends", async () => {
    await using work = await tempDir("streams");
    const app = 'trap "echo bye; exit 3" TERM; echo ready; while :; do sleep 0.02; done';
    const script = `${CHILD}sh -c '. "$S/rt-lib"; . "$S/rt-streams"; forward_signals; run_child sh -c "$0"; exit "$status"' '${app}' >out &
      until grep -q ready out; do sleep 0.02; done; kill -TERM $!; wait $! || echo $?; cat out`;
    expect(await shell(work.path, script)).toBe("3\nready\nbye\n");
  });

  it("keep the status of an app that gets the signal together with the script, as from systemd", async () => {
    await using work = await tempDir("streams");
    const app = 'trap "exit 3" TERM; echo ready; while :; do sleep 0.01; done';
    // In one of thirty stops the app ended before the script noticed the signal.
    const script = `${CHILD}for i in $(seq 60); do
        rm -f out; setsid sh -c '. "$S/rt-lib"; . "$S/rt-streams"; forward_signals; run_child sh -c "$0"; exit "$status"' '${app}' >out &
        until grep -qs ready out; do sleep 0.01; done; kill -TERM -$!; wait $! || echo $?
      done | sort | uniq -c`;
    expect((await shell(work.path, script)).trim()).toBe("60 3");
  });
});

it.skipIf(!isRoot)("rt-foreground passes each Ctrl-C of a terminal to the app once", async () => {
  await using work = await tempDir("terminal");
  // The app counts the signals. Each key follows the signal of the one before.
  const app = `#!/usr/bin/perl
$| = 1; $SIG{INT} = sub { $n++; open my $file, ">>", "$ENV{T}/got"; print $file "x" }; open my $up, ">", "$ENV{T}/got";
select undef, undef, undef, 0.01 until -e "$ENV{T}/end"; print "signals: $n\\n"`;
  const script = `cp -r $S $T/scripts; printf '%s\\n' '${app}' >$T/scripts/rt-exec; printf '#!/bin/sh\\n' >$T/scripts/rt-stop
    pod=/run/pod; mkdir -p $pod/apps/app; echo POD_NET=host >$pod/start; : >$pod/apps/app/start; echo '{}' >$pod/apps/app/config.json
    got() { until [ "$(stat -c %s $T/got 2>/dev/null || echo -1)" -ge $1 ]; do sleep 0.02; done; }
    keys() { for n in $(seq 0 9); do got $n; printf '\\003'; done; got 10; : >$T/end; until [ -e $T/done ]; do sleep 0.02; done; }
    keys | { script --quiet --command "$T/scripts/rt-foreground $pod app" /dev/null; : >$T/done; }`;
  expect(await shell(work.path, script)).toContain("signals: 10\r\n");
});

it.skipIf(!isRoot)("rt-foreground gives an interactive app the size of the terminal", async () => {
  await using work = await tempDir("size");
  const script = `cp -r $S $T/scripts; printf '#!/bin/sh\\ncat $1/apps/app/config.json\\n' >$T/scripts/rt-exec; printf '#!/bin/sh\\n' >$T/scripts/rt-stop
    pod=/run/pod; mkdir -p $pod/apps/app; echo POD_NET=host >$pod/start; : >$pod/apps/app/start; echo '{"terminal":true}' >$pod/apps/app/config.json
    script --quiet --command "stty rows 33 cols 77; $T/scripts/rt-foreground $pod app" /dev/null </dev/null`;
  expect(await shell(work.path, script)).toContain('{"terminal":true,"consoleSize":{"height":33,"width":77}}');
});

it.skipIf(!isRoot)("rt-foreground frees the network when a signal for its process group interrupts it", async () => {
  await using work = await tempDir("group");
  // The signal ends `rt-net add`, and comes again during the clean-up.
  const script = `cp -r $S $T/scripts; cd $T/scripts; pod=/run/pod; mkdir -p $pod/apps/app; echo POD_NET=cni >$pod/start
    : >$pod/apps/app/start; echo '{}' >$pod/apps/app/config.json
    free='echo freeing; : >$T/freeing; sleep 0.2; echo freed'
    printf '#!/bin/sh\\nif [ $1 = add ] && [ -e $T/add ]; then : >$T/adding; exec sleep 1000; fi\\n[ $1 = add ] || { %s; }\\n' "$free" >rt-net
    printf '#!/bin/sh\\n' >rt-exec; printf '#!/bin/sh\\n%s\\n' "$free" >rt-stop
    end() { while [ ! -e $T/$1 ] && kill -0 $!; do sleep 0.01; done; kill -TERM -$! || :; }
    : >$T/add; setsid ./rt-foreground $pod app & end adding; end freeing; wait $! || echo $?
    rm $T/add $T/freeing; setsid ./rt-foreground $pod app & end freeing; wait $! || echo $?`;
  expect(await shell(work.path, script)).toBe("freeing\nfreed\n254\nfreeing\nfreed\n");
});
