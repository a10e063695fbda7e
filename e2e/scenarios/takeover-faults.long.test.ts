// A database with 1 GB moves from Docker while a client commits to it. The command is killed in each phase, and the database goes back and forth.

import { scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { DebianServers } from "../harness/debian-servers.ts";
import { addDockerServer, startDockerServers, whyNoDockerServers } from "../harness/docker-servers.ts";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { readBlocks } from "../harness/manual.ts";
import { importImage } from "../real-applications/images.ts";

const reason = await whyNoDockerServers();
if (reason !== undefined) process.stdout.write(`skipped: the faults of a takeover: ${reason}\n`);

const [DRY_RUN = "", TAKE_OVER = "", OVER_SSH = "", GO_BACK = ""] = readBlocks("guides/from-docker");
const BANK = `services:
  db:
    image: postgres
    restart: always
    ports: ["127.0.0.1:5433:5432"]
    environment: { POSTGRES_PASSWORD: secret }
    volumes: [data:/var/lib/postgresql/data]
volumes: { data: }`;
const PSQL = "psql -h 127.0.0.1 -p 5433 -U postgres -qAt";
/** Changes a random row of the large table, and prints the number and time of each commit that the database has confirmed. */
const CLIENT = `for ((n = 1; ; n++)); do
    ${PSQL} -c "UPDATE pgbench_accounts SET abalance = 1 WHERE aid = $((RANDOM * 200)); INSERT INTO commits VALUES ($n)" 2>/dev/null && echo $n $EPOCHREALTIME
    sleep 0.2
  done`;
/** Keeps printing who runs the database. Ours is checked before and after Docker's, so a handover between two checks does not count as both. */
const WATCH = `runs() { grep -qs "$1" $(pgrep -x postgres | sed 's,.*,/proc/&/cgroup,') /dev/null; }
  while sleep 0.3; do
    before=$(runs bank-db@ && echo keelson) docker=$(runs docker && echo docker)
    echo $(runs bank-db@ && echo $before) $docker
  done >/disk/writers`;
const SITE = `services:
  web:
    image: box
    init: true
    restart: unless-stopped
    command: sh -c 'test $$(hostname) != site-web-1 -o ! -e /www/files/breaks && exec httpd -f -h /www; for d in /www/*/; do echo last >$$d/page; done; exit 1'
    ports: ["8080:80"]
    volumes: [/www/anonymous, "./my files:/www/files", /srv/private/site:/www/absolute]`;
const QUEUE = `services:
  worker:
    image: queue
    deploy: { replicas: 2 }
    command: [sh, -c, 'trap "echo unfinished >/spool/job; exit" TERM; while sleep 0.2; do :; done']`;
const WIKI = "services: {wiki: {image: box, command: 'true', volumes: [pages:/pages]}}\nvolumes: {pages: {}}";
const READ_SITE = "curl -fsS -m 5 http://127.0.0.1:8080/{anonymous,files,absolute}/page";
const ALBUM = "services: {web: {image: box, init: true, command: httpd -f, volumes: [./uploads:/uploads]}}";
const NOTES = "services: {web: {image: box, init: true, command: httpd -f, volumes: ['.:/app']}}";
const STORE = "services: {db: {image: store, init: true, command: httpd -f, volumes: [data:/db]}}\nvolumes: {data: {}}";
const LEDGER = `services:
  web: {build: ., init: true, volumes: ["data:/data"]}
  wiki: {image: box, init: true, command: httpd -f, profiles: [wiki]}
volumes: {data: {}}`;
const ALBUM_RECORD = {
  version: 1,
  phase: "done",
  containers: [],
  copies: [],
  paths: ["/var/lib/rkt/projects/album/uploads"],
  services: ["album-web"],
};
const INTERRUPTED_RECORD = { ...ALBUM_RECORD, phase: "returning", address: "root@old.example.com", paths: [] };

const GALLERY = `services:
  web: {image: box, init: true, command: httpd -f, volumes: ["data:/data"], secrets: [password], ports: ["8090:80"]}
volumes: {data: {}}
secrets: {password: {environment: PASSWORD}}`;

// Each test goes on where the previous one has ended.
describe.skipIf(reason !== undefined)("a takeover from Docker", { timeout: scaled(1_200_000) }, () => {
  const parts = new AsyncDisposableStack();
  let servers: DebianServers;

  const sh = (script: string, server = "m1") => servers.on(server, `cd bank\n${script}`);
  const inSite = (script: string, server = "m1") => servers.on(server, `cd site\n${script}`);
  const eventually = (script: string, server = "m1") => servers.eventuallyOn(server, script, 300_000);
  const readCommits = async () =>
    (await sh("docker logs client")).split("\n").flatMap((line) => {
      const [number, seconds] = line.split(" ").map(Number);
      return number && seconds ? { number, seconds } : [];
    });

  /** Waits for a new commit, and then checks that the database has every confirmed one. */
  async function expectAllCommits(): Promise<void> {
    const count = (await readCommits()).length;
    await eventually(`[ $(docker logs client | wc -l) -gt ${count + 1} ]`);
    const confirmed = (await readCommits()).map(({ number }) => String(number));
    const stored = new Set((await sh(`docker exec client ${PSQL} -c 'TABLE commits'`)).split("\n"));
    expect(confirmed.filter((number) => !stored.has(number))).toEqual([]);
    expect(await sh("sort -u /disk/writers")).not.toContain("keelson docker");
  }

  /** Returns the longest time in seconds without a commit during a command. */
  async function measurePause(script: string): Promise<number> {
    const first = (await readCommits()).length - 1;
    await sh(script);
    await expectAllCommits();
    const times = (await readCommits()).slice(first).map(({ seconds }) => seconds);
    return Math.max(...times.slice(1).map((seconds, i) => seconds - (times[i] ?? 0)));
  }

  const killWhen = (condition: string) =>
    sh(`${TAKE_OVER.trim()} >output 2>&1 & pid=$!
      until ${condition}; do kill -0 $pid || { cat output; exit 1; }; sleep 0.05; done; kill -KILL $pid`);

  beforeAll(async () => {
    ({ servers } = await startDockerServers(parts));
    await importImage(servers, "m1", "postgres");
    await servers.on("m1", `apt-get install -y procps; mkdir bank; cat >bank/compose.yaml <<'EOF'\n${BANK}\nEOF`);
    await sh("docker compose up -d");
    await eventually("docker exec bank-db-1 pg_isready -h 127.0.0.1");
    await sh(`docker compose exec -T -u postgres db sh -ec 'pgbench -iq -I dtGp -s 66; psql -c "CREATE TABLE commits (n int)" -c CHECKPOINT'
      cat >/disk/client <<'EOF'\n${CLIENT}\nEOF\ncat >/disk/watch <<'EOF'\n${WATCH}\nEOF
      docker run -d --name client --restart always --network host -e PGPASSWORD=secret -e PGCONNECT_TIMEOUT=2 -v /disk/client:/client:ro postgres bash /client
      systemd-run bash /disk/watch`);
    await expectAllCommits();
  }, scaled(1_800_000));
  afterAll(async () => await parts.disposeAsync());
  keepEvidenceOfFailures("takeover-faults", () => servers);

  it("loses no commit, and neither does the way back", async () => {
    expect(await sh(DRY_RUN)).toMatch(/^ {2}copy bank_data .*nothing was changed/ms);
    const restart = await measurePause("docker compose restart");
    const size = await sh("du -sh /var/lib/docker/volumes/bank_data | cut -f1");
    const takeover = await measurePause(TAKE_OVER);
    process.stdout.write(
      `pause with ${size.trim()}: takeover ${takeover.toFixed(1)} s, docker compose restart ${restart.toFixed(1)} s\n`,
    );
    expect(await sh("docker inspect -f '{{.State.Status}} {{.HostConfig.RestartPolicy.Name}}' bank-db-1")).toBe(
      "exited no\n",
    );
    await sh(GO_BACK);
    await expectAllCommits();
    expect(await sh("docker inspect -f {{.HostConfig.RestartPolicy.Name}} bank-db-1")).toBe("always\n");
    await expect(sh("fleetctl deploy .")).rejects.toThrow("Docker has data of this project");
    await sh("rm -r /var/lib/rkt/volumes/.bank_data.outdated-* /var/lib/docker/volumes/bank_data/._data.replaced-*");
  });

  it.for([
    ["copies", "[ -d /var/lib/rkt/volumes/.bank_data.incoming ]"],
    ["stops Docker's containers", "grep -q ^Stopping output"],
    ["copies the last changes", "grep -q ^Stopping output && pgrep -f 'rsync.*--files-from' >/dev/null"],
  ])("leaves the database to Docker if it is killed while it %s", async ([, condition = ""]) => {
    await killWhen(condition);
    await sh("flock /run/keelson-takeover-bank.lock true");
    await expectAllCommits();
    expect(await sh("docker compose ps --services; fleetctl list-services --no-legend")).toBe("db\n");
  });

  it("finishes when it is repeated after a kill in the middle of the switch, or during the deploy", async () => {
    await killWhen("[ -d /var/lib/rkt/volumes/bank_data ]");
    await killWhen("grep -q 'revision 1' output");
    await expectAllCommits();
    expect(await sh(TAKE_OVER)).toContain("bank now runs on Keelson");
    await expectAllCommits();
    expect(await sh("sort -u /disk/writers | xargs")).toBe("docker keelson\n");
    await sh("docker rm -f client; systemctl restart docker");
    expect(await sh("docker ps --quiet")).toBe("");
    await sh("fleetctl destroy .");
  });

  it("returns to Docker on another server when the deploy fails, with what the service has written", async () => {
    await addDockerServer(servers, "m2");
    await servers.on("m1", "mkdir -p .ssh; ssh-keygen -qN '' -f .ssh/id_ed25519; cp .ssh/id_ed25519.pub /disk");
    await servers.on("m2", "mkdir -p .ssh; cp /disk/id_ed25519.pub .ssh/authorized_keys; systemctl start ssh");
    await servers.on("m1", "echo 10.0.0.2 old.example.com >>/etc/hosts; ssh-keyscan old.example.com >.ssh/known_hosts");
    for (const server of ["m1", "m2"])
      await servers.on(server, `mkdir site; cat >site/compose.yaml <<'EOF'\n${SITE}\nEOF`);
    await inSite("install -d -m 750 -o 1500 /srv/private", "m2");
    await inSite(
      "docker compose up -d; docker compose exec -T web sh -c 'for d in /www/*/; do echo old >$d/page; done'",
      "m2",
    );
    await inSite("touch 'my files/breaks'", "m2");
    await expect(inSite(OVER_SSH)).rejects.toThrow("site runs on Docker again");
    expect(await eventually(READ_SITE, "m2")).toBe("last\n".repeat(3));
    expect(await inSite("fleetctl list-services --no-legend; docker ps --quiet")).toBe("");
  });

  it("brings the current data from that server", async () => {
    await inSite("docker compose exec -T web sh -c 'for d in /www/*/; do echo now >$d/page; done'", "m2");
    for (const server of ["m1", "m2"]) await inSite(`cat >wiki.yaml <<'EOF'\n${WIKI}\nEOF`, server);
    await inSite("rm 'my files/breaks'; docker compose -f wiki.yaml create", "m2");
    await inSite(OVER_SSH);
    expect(await eventually(READ_SITE)).toBe("now\n".repeat(3));
    expect(await inSite("docker ps --quiet", "m2")).toBe("");
  });

  it("keeps the server's other accounts away from the copies", async () => {
    const search = "setpriv --reuid 1234 --regid 1234 --clear-groups find /var/lib/rkt/{volumes,projects}/ -name page";
    expect(await inSite(`${search} 2>/dev/null || :`)).toBe("");
    expect(await inSite("stat -c '%a %u' /srv/private")).toBe("750 1500\n");
  });

  it("takes a project over only once, and starts no service without the data that it has left behind", async () => {
    await expect(inSite(TAKE_OVER)).rejects.toThrow("already been taken over from root@old.example.com");
    await expect(inSite("fleetctl deploy compose.yaml wiki.yaml")).rejects.toThrow("/pages of wiki on root@old");
    await inSite("docker compose -f wiki.yaml rm -f", "m2");
  });

  it("keeps its published port through a reload of a saved firewall", async () => {
    await inSite(`iptables-save >/disk/rules; fleetctl restart site-web; iptables-restore </disk/rules
      /usr/share/netfilter-persistent/plugins.d/90-keelson start`);
    expect(await eventually(READ_SITE)).toBe("now\n".repeat(3));
  });

  it("refuses a way back that would lose a file, a setting or a firewall rule, even when it is repeated", async () => {
    const record = "/var/lib/rkt/takeovers/site.json";
    await inSite(`cp ${record} /disk/record; echo '${JSON.stringify(INTERRUPTED_RECORD)}' >${record}`);
    const rule = "DOCKER-USER -p tcp -m conntrack --ctorigdstport 8080 -s 192.0.2.1 -j DROP";
    await inSite(`iptables -I ${rule}; cp compose.yaml /disk/site.yaml
      echo '    environment: { PASSWORD: new }' >>compose.yaml; fleetctl deploy .; cp /disk/site.yaml compose.yaml
      fleetctl exec site-web -- sh -c 'touch /www/lock; rm /www/index.html'; fleetctl stop site-web`);
    await expect(inSite("fleetctl destroy --to-docker .")).rejects.toThrow(
      /would change site-web.*index\.html \(deleted\), \/www\/lock\..*firewall rules guard the published ports/s,
    );
    await inSite(`cp /disk/record ${record}; iptables -D ${rule}; fleetctl deploy .`);
  });

  it("takes the newer data back, even onto a disk that is mounted inside a directory", async () => {
    await inSite("mkdir -p /srv/disk 'my files/disk'; mount --bind /srv/disk 'my files/disk'", "m2");
    await inSite(`fleetctl exec site-web -- sh -c 'mkdir /www/files/disk; for d in /www/*/ /www/files/disk; do echo new >$d/page; done'
      fleetctl destroy --to-docker .`);
    await inSite("docker compose up -d", "m2");
    expect(await eventually(READ_SITE, "m2")).toBe("new\n".repeat(3));
    expect(await inSite("cat /srv/disk/page", "m2")).toBe("new\n");
    expect(await inSite("ls /srv/private/site")).toContain("page");
  });

  it("goes back with neither a revoked secret nor an image that was rolled back, and loses no old file", async () => {
    const inGallery = (script: string) => servers.on("m1", `mkdir -p gallery; cd gallery\n${script}`);
    await inGallery(`echo '${GALLERY}' >compose.yaml; echo PASSWORD=old >.env; docker compose up -d`);
    await expect(inGallery(`PASSWORD=other ${TAKE_OVER.trim()}`)).rejects.toThrow(
      "/run/secrets/password in gallery-web-1 differs",
    );
    await inGallery(`docker compose exec -T web sh -c 'chown 1 /etc/group; touch -t 202001010000 /www/index.html'`);
    await expect(inGallery(TAKE_OVER)).rejects.toThrow("lost: /www/index.html. ");
    await inGallery(`${TAKE_OVER.trim()} --forget-data gallery-web-1
      echo PASSWORD=new >.env; fleetctl deploy .
      printf 'FROM box\\nENV VERSION=2' | docker build -t box:2 -; fleetctl image push box:2
      sed -i 's/image: box/image: box:2/' compose.yaml; fleetctl deploy .; fleetctl rollback gallery
      fleetctl exec gallery-web -- sh -c 'chown 1 /etc/group; touch -t 202001010000 /www/photo'`);
    await expect(inGallery("fleetctl destroy --to-docker .")).rejects.toThrow(
      /lost: \/www\/photo\. .*Docker's box:2 is not that image.*\/run\/secrets\/password in gallery-web-1 differs/s,
    );
    await inGallery(`sed -i 's/image: box:2/image: box/' compose.yaml
      fleetctl exec gallery-web -- mv /www/photo /data\n${GO_BACK}`);
    expect(await inGallery("docker compose exec -T web sh -c 'ls /data; cat /run/secrets/password'")).toBe(
      "photo\nnew",
    );
  });

  it("does not go back without the data and the image of a destroyed service", async () => {
    const inGallery = (script: string) => servers.on("m1", `cd gallery\n${script}`);
    await inGallery(`${TAKE_OVER}
      fleetctl exec gallery-web -- touch /data/later; docker compose down; fleetctl destroy .`);
    await expect(inGallery("fleetctl destroy --to-docker .")).rejects.toThrow("Docker has no place for gallery_data");
    await inGallery("docker tag box box:1; docker tag box:2 box");
    await expect(inGallery(GO_BACK)).rejects.toThrow("Docker's box is not that image");
    await inGallery(`docker tag box:1 box\n${GO_BACK}`);
    expect(await inGallery("docker compose exec -T web ls /data")).toBe("later\nphoto\n");
  });

  it("takes back a database that was born in the cluster, inside a named volume above the image's", async () => {
    const inWiki = (script: string) => servers.on("m1", `mkdir -p wiki; cd wiki\n${script}`);
    await inWiki(`printf 'FROM box\\nRUN mkdir -p /db/data\\nVOLUME /db/data' | docker build -t store -
      fleetctl image push store; echo '${STORE}' >compose.yaml; fleetctl deploy .
      fleetctl exec wiki-db -- touch /db/data/rows\n${GO_BACK}`);
    expect(await inWiki("docker compose exec -T db ls /db/data")).toBe("rows\n");
  });

  it("keeps what Docker has written after the user has given up an interrupted way back", async () => {
    const inWiki = (script: string) => servers.on("m1", `cd wiki\n${script}`);
    await inWiki(`${TAKE_OVER}
      fleetctl destroy --to-docker . >output 2>&1 & pid=$!
      until grep -q ^Destroying output; do kill -0 $pid || { cat output; exit 1; }; sleep 0.01; done; kill -KILL $pid
      flock /run/keelson-takeover-wiki.lock true; fleetctl destroy . || :
      docker compose up -d --force-recreate; docker compose exec -T db touch /db/data/later
      docker compose create --force-recreate`);
    await expect(inWiki("fleetctl deploy .")).rejects.toThrow("Docker has data of this project");
    await expect(inWiki("fleetctl destroy --to-docker .")).rejects.toThrow("Docker may have newer data of wiki");
    await inWiki(`fleetctl destroy --to-docker --forget-data wiki:cluster .; docker compose up -d\n${TAKE_OVER}`);
    expect(await inWiki("fleetctl exec wiki-db -- ls /db/data")).toBe("later\nrows\n");
  });

  it("leaves the project's own directory to Docker, and does not delete it under a running container", async () => {
    const inNotes = (script: string) => servers.on("m1", `mkdir -p notes; cd notes\n${script}`);
    await inNotes(`echo '${NOTES}' >compose.yaml; echo old >rows; mkdir disk; docker compose up -d`);
    await expect(inNotes(`mount --bind /srv disk\n${TAKE_OVER}`)).rejects.toThrow("/notes/disk was replaced");
    await inNotes(`umount disk\n${TAKE_OVER}`);
    await eventually("fleetctl volume list | grep /notes");
    await expect(inNotes("mount --bind /srv disk; fleetctl destroy --to-docker .")).rejects.toThrow(
      "disk was replaced",
    );
    await inNotes("umount disk");
    // The shell stays in the directory throughout.
    const said = await inNotes(`fleetctl exec notes-web -- sh -c 'echo new >/app/rows'\n${GO_BACK}
      cat rows; docker compose exec -T web cat /app/rows`);
    expect(said).toMatch(/new\nnew\n/);
    await expect(inNotes('fleetctl volume rm "$PWD"')).rejects.toThrow("is still mounted by process");
  });

  it("makes the services wait at boot for what Docker has waited for", async () => {
    const inNotes = (script: string) => servers.on("m1", `cd notes\n${script}`);
    await inNotes(`cd /etc/systemd/system
      printf '[Unit]\\nBefore=docker.service\\n[Service]\\nExecStart=true\\n[Install]\\nWantedBy=multi-user.target\\n' >pool.service
      printf '[Service]\\nType=oneshot\\nRemainAfterExit=yes\\nExecStart=true\\n' >vault.service
      mkdir -p docker.service.d; printf '[Unit]\\nRequires=vault.service\\nAfter=vault.service\\n' >docker.service.d/vault.conf
      systemctl enable pool`);
    expect(await inNotes(TAKE_OVER)).toContain("make fleetd wait for pool.service at boot");
    expect(await inNotes("systemctl show --property=After fleetd")).toContain("pool.service");
    expect(await inNotes("systemctl show --property=Requires 'notes-*@1.service'")).toContain("vault.service");
    expect(await inNotes("systemctl show --property=Requires fleetd")).not.toContain("vault.service");
  });

  it("leaves no file behind that a container writes to an empty volume when it stops", async () => {
    const inQueue = (script: string) => servers.on("m1", `mkdir -p queue; cd queue\n${script}`);
    await inQueue(`cat >compose.yaml <<'EOF'\n${QUEUE}\nEOF
      printf 'FROM box\\nVOLUME /spool' | docker build -t queue -; docker compose up -d`);
    await expect(inQueue(TAKE_OVER)).rejects.toThrow("--forget-data queue-worker-1:/spool");
    expect(await inQueue("docker exec queue-worker-1 cat /spool/job")).toBe("unfinished\n");
    await inQueue("docker compose down --volumes");
  });

  it("does not give Docker's image the data that a new one may have migrated", async () => {
    const inLedger = (script: string) => servers.on("m1", `mkdir -p ledger; cd ledger\n${script}`);
    await inLedger(`echo '${LEDGER}' >compose.yaml; printf 'FROM box\\nCMD httpd -f' >Dockerfile
      docker compose --profile wiki up -d; printf 'FROM box\\nCMD touch /data/migrated; false' >Dockerfile`);
    await expect(inLedger("fleetctl deploy --from-docker --profile wiki --build .")).rejects.toThrow(
      "Docker's containers stay stopped",
    );
    expect(await inLedger("docker compose ps --quiet")).toBe("");
    await inLedger(
      "printf 'FROM box\\nCMD httpd -f' >Dockerfile; fleetctl deploy --from-docker --profile wiki --build .",
    );
  });

  it("goes back only with the profiles of the running services, and with what they have deleted", async () => {
    const inLedger = (script: string) => servers.on("m1", `cd ledger\n${script}`);
    await inLedger("docker compose --profile wiki create --force-recreate --build");
    await expect(inLedger("fleetctl destroy --to-docker .")).rejects.toThrow(
      "ledger-wiki is running, but Docker would not",
    );
    await inLedger("fleetctl exec ledger-wiki -- sh -c 'rm -r /www; mkdir /www'");
    await expect(inLedger("fleetctl destroy --to-docker --profile wiki .")).rejects.toThrow("/www/* (deleted)");
    expect(await inLedger("fleetctl destroy --to-docker --profile wiki --forget-data ledger-wiki .")).toContain(
      "docker compose --profile wiki up -d",
    );
  });

  it("protects the files of a project that release 0.6.0 has taken over", async () => {
    const inAlbum = (script: string) => servers.on("m1", `mkdir -p album/uploads; cd album\n${script}`);
    // That release sent such a directory with each deploy, and recorded the takeover only on the machine.
    await inAlbum(`echo '${ALBUM}' >compose.yaml; echo one >uploads/photo; fleetctl deploy .
      echo '${JSON.stringify(ALBUM_RECORD)}' >/var/lib/rkt/takeovers/album.json`);
    const said = await inAlbum("mv uploads/photo uploads/other; fleetctl deploy .");
    expect(said).toMatch(/Your copy of \.\/uploads may differ .* is not sent\. .* with rsync .*\/uploads\/FILE/);
    expect(await inAlbum("fleetctl exec album-web -- ls /uploads")).toBe("photo\n");
    expect(await inAlbum("fleetctl deploy .")).toBe("album-web: unchanged\n");
    const mountPart = (name: string) =>
      inAlbum(`echo '${ALBUM.replace("/uploads]", `/uploads, ./uploads/${name}:/part:ro]`)}' >part.yaml
        echo changed >uploads/${name}; fleetctl deploy --dry-run part.yaml`);
    await expect(mountPart("new")).rejects.toThrow("./uploads/new, which is inside a directory that came from Docker");
    expect(await mountPart("photo")).toContain("Your copy of ./uploads/photo may differ");
    await inAlbum("rm /var/lib/rkt/projects/album/uploads/photo; fleetctl rollback album");
    expect(await inAlbum("fleetctl exec album-web -- ls /uploads")).toBe("");
  });
});
