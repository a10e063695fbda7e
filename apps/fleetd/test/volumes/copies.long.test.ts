// Copies real databases under load. A copy is right if it starts, passes the database's own check, its sums agree, and it has all earlier commits.
import { globSync } from "node:fs";
import { scaled } from "@keelson/testkit";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { describeUse, lacksPrograms, VolumeMachine } from "./machine.ts";

const ROUNDS = Number(process.env["KEELSON_COPIES"] ?? 3);
/** A method that is broken on purpose can still make a right copy by chance. */
const WRONG_TRIES = 20;
const POSTGRES = globSync("/usr/lib/postgresql/*/bin").at(-1) ?? "/usr/lib/postgresql";

/** Scripts. `start` runs the unit `app` on the volume `db`. `count` and `check` print the number of commits in `db` and in `copy`. */
interface Workload {
  readonly start: string;
  readonly count: string;
  readonly check: string;
}

const UNIT = "systemd-run -q --collect --same-dir -p KillSignal=SIGKILL -u";
const PG = `export PATH=${POSTGRES}:$PATH PGHOST=/tmp PGUSER=nobody PGDATABASE=postgres`;
const waitForServer = (unit: string, probe: string) =>
  `until ${probe} >/dev/null 2>&1; do systemctl -q is-active ${unit} || { journalctl -n 20 -u ${unit} >&2; exit 1; }; sleep 0.1; done`;
const startPostgres = (unit: string, volume: string, port: number) =>
  `rm -f ${volume}/postmaster.pid; ${UNIT} ${unit} --uid=nobody -p KillSignal=SIGQUIT postgres -D ${volume} -k /tmp -h '' -p ${port} -B 1MB --max-wal-size=4MB --min-wal-size=2MB
  ${waitForServer(unit, `pg_isready -p ${port}`)}`;
const askMaria = (volume: string) => `mariadb --no-defaults -NS /tmp/${volume}.sock`;
const startMaria = (unit: string, volume: string) =>
  `${UNIT} ${unit} mariadbd --no-defaults --user=root --skip-networking --skip-grant-tables --datadir=$V/${volume} --socket=/tmp/${volume}.sock \
    --innodb-buffer-pool-size=8M --innodb-log-file-size=4M
  ${waitForServer(unit, `${askMaria(volume)} -e 'do 1'`)}`;
const runSqlite = (volume: string, code: string) =>
  `python3 -c 'import os, random, sqlite3, time
connect = lambda: sqlite3.connect("${volume}/db", timeout=600, isolation_level=None)
${code}'`;

const WORKLOADS = {
  PostgreSQL: {
    start: `${PG}; chown nobody db; setpriv --reuid=nobody initdb -k -A trust --no-locale -N --wal-segsize=1 db
      ${startPostgres("app", "db", 5432)}
      pgbench -iq; psql -c 'create extension amcheck' -c checkpoint
      ${UNIT} app-load pgbench -h /tmp -U nobody -n -c 2 -R 100 -T 1200 postgres`,
    count: `${PG}; psql -Atc 'select count(*) from pgbench_history'`,
    check: `${PG} PGPORT=5433; trap 'systemctl stop app-copy' EXIT; ${startPostgres("app-copy", "copy", 5433)}
      pg_amcheck --heapallindexed --schema=public >&2
      [ $(psql -Atc 'select sum(abalance) from pgbench_accounts union select sum(bbalance) from pgbench_branches union select sum(delta) from pgbench_history' | wc -l) = 1 ]
      psql -Atc 'select count(*) from pgbench_history'`,
  },
  MariaDB: {
    start: `${startMaria("app", "db")}
      ${askMaria("db")} -e 'create database b; use b; create table a(id int primary key, v int, pad char(200), key(v)); create table h(id serial);
        insert a select seq, 0, repeat(md5(seq), 6) from seq_1_to_30000'
      ${UNIT} app-load ${askMaria("db")} b --delimiter=// -e 'loop set @i = 1 + floor(rand() * 30000); start transaction;
        update a set v = v + 1 where id = @i; insert h values (); commit; do sleep(0.01); end loop//'`,
    count: `${askMaria("db")} -e 'select count(*) from b.h'`,
    check: `trap 'systemctl stop app-copy' EXIT; ${startMaria("app-copy", "copy")}
      [ $(${askMaria("copy")} -e 'check table b.a, b.h extended' | grep -c 'status.OK') = 2 ]
      ${askMaria("copy")} -e 'select if((select sum(v) from b.a ignore index (v)) = count(*), count(*), -1) from b.h'`,
  },
  SQLite: {
    start: `${runSqlite(
      "db",
      `connect().executescript("""pragma journal_mode=wal; create table a(id integer primary key, v, pad); create index i on a(v); create table h(x);
  with recursive s(n) as (select 1 union all select n+1 from s where n<30000) insert into a select n, 0, randomblob(200) from s""")`,
    )}
      ${UNIT} app ${runSqlite(
        "db",
        `os.fork(); x = connect().execute; x("pragma wal_autocheckpoint=50")
while True: x("begin immediate"); x("update a set v=v+1 where id=?", [random.randint(1, 30000)]); x("insert into h values (1)"); x("commit"); time.sleep(0.02)`,
      )}`,
    count: runSqlite("db", `print(connect().execute("select count(*) from h").fetchone()[0])`),
    check: runSqlite(
      "copy",
      `x = connect().execute; assert x("pragma integrity_check").fetchone()[0] == "ok"
a, h = x("select sum(v), (select count(*) from h) from a not indexed").fetchone(); assert a == h; print(h)`,
    ),
  },
  // One counter in three files: written through mmap, with its mtime set back, and with write(2).
  "a writer with mmap": {
    start: `cd db; truncate -s 8 mapped backdated plain; head -c 4M /dev/urandom | tee c d n >o; ${UNIT} app python3 -c 'import mmap, os, time
m, b, p = [os.open(name, os.O_RDWR) for name in ("mapped", "backdated", "plain")]; m = mmap.mmap(m, 8)
for n in range(10**7, 10**8): v = str(n).encode(); m[:] = v; os.pwrite(b, v, 0); os.utime(b, (1, 1)); os.pwrite(p, v, 0); time.sleep(0.002)'`,
    // A file with a recent ctime would be copied again in any case.
    count:
      "until [ $(($(date +%s%3N) - $(stat -c %.3Z db/mapped | tr -d .))) -gt 2000 ]; do sleep 0.1; done; cat db/plain",
    check: "cd copy; set -- $(sort mapped backdated plain); if [ $(($3 - $1)) -le 1 ]; then echo $1; else echo -1; fi",
  },
} satisfies Record<string, Workload>;

describe.skipIf(lacksPrograms("python3", "mariadbd", "mariadb", `${POSTGRES}/initdb`))(
  "copies under load",
  { timeout: scaled(1_200_000) },
  () => {
    const stack = new AsyncDisposableStack();
    const use = describeUse("db", "app.service");
    let machine: VolumeMachine;
    beforeAll(async () => {
      machine = await VolumeMachine.boot(stack);
    }, scaled(300_000));
    afterAll(() => stack.disposeAsync());
    afterEach(() => machine.sh("systemctl stop 'app*'; rm -rf db /usr/local/bin/sync"));

    async function start(workload: Workload): Promise<void> {
      await machine.sh(`mkdir db; ${workload.start}`);
      await expect.poll(async () => Number(await machine.sh(workload.count))).toBeGreaterThan(0);
    }

    async function isRight({ count, check }: Workload, copy: () => Promise<unknown>): Promise<boolean> {
      const committed = Number(await machine.sh(count));
      await copy();
      const restored = Number(await machine.sh(check));
      // The load must still be running.
      await expect.poll(async () => Number(await machine.sh(count))).toBeGreaterThan(restored);
      return restored >= committed;
    }

    it.each(Object.entries(WORKLOADS))(`restores ${ROUNDS} backups and an export of %s`, async (_name, workload) => {
      await start(workload);
      const restore = async () => expect(await machine.backUpAndRestore(use)).toBeUndefined();
      for (let round = 0; round < ROUNDS; round++) expect(await isRight(workload, restore)).toBe(true);
      expect(await isRight(workload, () => machine.copy(use))).toBe(true);
    });

    it("restores what pg_basebackup has written as BackupCommand=", async () => {
      await start(WORKLOADS.PostgreSQL);
      const backupCommand = [`${POSTGRES}/pg_basebackup`, "-h", "/tmp", "-c", "fast", "-D", "/run/backup/db"];
      const copy = () => machine.backUpAndRestore(describeUse("db", "app.service", { backupCommand }));
      expect(await isRight(WORKLOADS.PostgreSQL, copy)).toBe(true);
      await machine.sh("test -f copy/backup_manifest");
    });

    async function expectWrongCopy(copy: () => Promise<unknown>): Promise<void> {
      const workload = WORKLOADS["a writer with mmap"];
      await start(workload);
      let right = 0;
      while (right < WRONG_TRIES && (await isRight(workload, copy))) right++;
      expect(right).toBeLessThan(WRONG_TRIES);
    }

    it("gets a wrong copy without the freeze, and marks it as inconsistent", async () => {
      await expectWrongCopy(async () =>
        expect(await machine.backUpAndRestore(describeUse("db"))).toContain("writes to it"),
      );
    });

    it("gets a wrong copy without syncfs", async () => {
      await machine.sh("ln -s /bin/true /usr/local/bin/sync");
      await expectWrongCopy(() => machine.copy(use));
    });
  },
);
