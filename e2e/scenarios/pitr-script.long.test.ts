// The script of examples/postgres-pitr with a real PostgreSQL. The tests play Keelson's part: they copy the volumes and write the request.
import { setTimeout as sleep } from "node:timers/promises";
import { eventually, postgresPrograms, scaled } from "@keelson/testkit";
import { afterEach, describe, expect, it } from "vitest";
import { whyNot } from "../harness/kinds.ts";
import { LAYOUTS, type Major, PostgresBox } from "../harness/postgres-box.ts";
import { ShopImages } from "../harness/shop-images.ts";

const reason = whyNot("container") ?? (await ShopImages.whyNot());
if (reason !== undefined) process.stdout.write(`skipped: the script for point-in-time recovery: ${reason}\n`);

const postgres18 = reason === undefined ? await postgresPrograms() : undefined;
if (postgres18?.ok === false) process.stdout.write(`skipped: the script with PostgreSQL 18: ${postgres18.reason}\n`);
const MAJORS: readonly Major[] = postgres18?.ok === true ? [17, 18] : [17];

const SEGMENTS = "find log -name '????????????????????????.zst' | sort";

describe.skipIf(reason !== undefined)("the script for point-in-time recovery", { timeout: scaled(300_000) }, () => {
  let box: PostgresBox;
  const sql = (text: string, database = "postgres") =>
    box.exec(`psql -U "\${POSTGRES_USER:-postgres}" ${database} -qAtc "${text}"`);
  const flush = () => box.exec("bash /pitr.sh flush");
  const listRows = () => sql("SELECT string_agg(n::text, ' ' ORDER BY n) FROM t");
  const insert = (n: number) => sql(`INSERT INTO t VALUES (${n})`);

  /** Inserts each row in a segment of its own. */
  async function archive(...rows: number[]): Promise<void> {
    for (const n of rows) {
      await insert(n);
      await flush();
    }
  }

  /** Returns a time that no commit shares. */
  async function readTime(): Promise<string> {
    const time = new Date().toISOString();
    await sleep(2);
    return time;
  }

  /** Starts a new database with the row 1, and copies it to `base`. */
  async function begin(variables: NodeJS.ProcessEnv = {}, ...command: string[]): Promise<void> {
    box = await PostgresBox.create(17, variables);
    await box.start(...command);
    await sql("CREATE TABLE t (n int); INSERT INTO t VALUES (1)");
    await box.copyFrozen("base");
  }

  /** Kills the container, and replaces its volumes. The first call keeps the log as `shipped`. */
  async function restore(until: string, base = "base"): Promise<void> {
    await box.stop("SIGKILL");
    await box.sh(`[ -e shipped ] || cp -a log shipped; rm -r db log; cp -a ${base} db; cp -a shipped log
      rm -rf log/*.tmp; echo until=${until} >log/keelson-replay`);
  }

  async function recover(until: string, base?: string): Promise<string> {
    await restore(until, base);
    await box.start();
    return await listRows();
  }

  afterEach(async () => await box[Symbol.asyncDispose]());

  it("returns to a time, or to the end of the log", async () => {
    await begin();
    const beforeAll = await readTime();
    await archive(2);
    await insert(3);
    const inSegment = await readTime();
    await archive(4, 5);
    expect(await recover(inSegment)).toBe("1 2 3");
    expect(await recover("end")).toBe("1 2 3 4 5");
    // Nothing was committed after this time.
    expect(await recover(new Date(Date.now() + 5_000).toISOString())).toBe("1 2 3 4 5");
    expect(await recover(beforeAll)).toBe("1");
    await box.sh("rm -r shipped");
    await box.copyFrozen("second");
    await archive(6);
    await box.sh("cp -a log shipped");
    expect(await recover("end", "second")).toBe("1 6");
  });

  it.for(MAJORS)("restores twice with the entrypoint and the mount of PostgreSQL %i", async (major) => {
    const secret = { POSTGRES_PASSWORD: undefined, POSTGRES_PASSWORD_FILE: "/password" };
    box = await PostgresBox.create(major, { ...secret, POSTGRES_USER: "shop", TZ: "CST-8" });
    await box.sh("umask 077; echo secret >official/password");
    await box.start();
    expect(await sql("SHOW server_version")).toMatch(new RegExp(`^${major}\\.`));
    await sql("CREATE TABLE t (n int)");
    await box.copyFrozen("base");
    await archive(1);
    const time = await readTime();
    await archive(2);
    await restore("end");
    await box.sh("rm -r log/*/");
    await expect(box.start()).rejects.toThrow("has been deleted");
    // The entrypoint repairs the mode of the directory, but only after the replay.
    await box.sh(`chmod 1777 base${LAYOUTS[major].data.slice(box.mountPoint.length)}`);
    expect(await recover(time)).toBe("1");
    await box.copyFrozen("second");
    await archive(3);
    await box.sh("rm -r shipped");
    expect(await recover("end", "second")).toBe("1 3");
  });

  it.runIf(MAJORS.includes(18))("passes on PostgreSQL 18's refusal of the old mount and of old data", async () => {
    box = await PostgresBox.create(18);
    box.mountPoint = LAYOUTS[17].volume;
    await expect(box.start()).rejects.toThrow("unused mount");
    box.mountPoint = LAYOUTS[18].volume;
    await box.sh("echo 17 >db/PG_VERSION");
    await expect(box.start()).rejects.toThrow("database of an earlier version");
    await box.sh("echo until=end >log/keelson-replay");
    await expect(box.start()).rejects.toThrow("Is the backup from another major version?");
  });

  it("obeys a request once, and recovers again from a later backup", async () => {
    await begin();
    await archive(2);
    const first = await readTime();
    await archive(3);
    await recover(first);
    await insert(4);
    await box.stop("SIGKILL");
    await box.start();
    expect(await listRows()).toBe("1 2 4");
    expect(await sql("SELECT current_setting('restore_command') || current_setting('recovery_target_lsn')")).toBe("");
    await box.copyFrozen("second");
    expect(await box.sh("find second log -name '*.signal' -o -name keelson-replay")).toBe("");
    await archive(5);
    const second = await readTime();
    await archive(6);
    await box.sh("rm -r shipped");
    expect(await recover(second, "second")).toBe("1 2 4 5");
  });

  it("ignores the settings that another tool's recovery has left behind", async () => {
    await begin();
    await sql("ALTER SYSTEM SET recovery_target_time = '2025-01-01 00:00:00+00'");
    await sql("ALTER SYSTEM SET recovery_min_apply_delay = '1h'");
    await box.copyFrozen("configured");
    await archive(2);
    expect(await recover("end", "configured")).toBe("1 2");
  });

  it("creates the directory of a tablespace that is newer than the backup", async () => {
    await begin();
    const directory = await box.exec('install -d -o postgres "$PGDATA/new space"; echo "$PGDATA/new space"');
    await sql(`CREATE TABLESPACE space LOCATION '${directory}'`);
    await sql("ALTER TABLE t SET TABLESPACE space");
    await archive(2);
    expect(await recover("end")).toBe("1 2");
  });

  it("reaches the times around a record that fills several segments", async () => {
    await begin();
    await archive(2);
    const before = await readTime();
    await sql("SELECT pg_logical_emit_message(false, 'large', repeat('x', 60000000)) IS NULL");
    await eventually(async () => (await box.sh(SEGMENTS)).split("\n").length >= 4);
    // The script compares the times of the files in whole seconds.
    await box.sh(`touch -d '2 seconds ago' $(${SEGMENTS})`);
    await insert(3);
    const after = await readTime();
    await archive(4);
    expect(await recover(after)).toBe("1 2 3");
    await box.sh("touch shipped/*/*/*");
    expect(await recover(before)).toBe("1 2");
  });

  it("replays a prepared transaction that the settings in the backup do not allow", async () => {
    await begin();
    await sql("ALTER SYSTEM SET max_prepared_transactions = 10");
    await box.stop();
    await box.start();
    await sql("BEGIN; INSERT INTO t VALUES (2); PREPARE TRANSACTION 'two'");
    await sql("COMMIT PREPARED 'two'");
    await flush();
    expect(await recover("end")).toBe("1 2");
  });

  it("brings back a dropped database, although nothing was committed in between", async () => {
    await begin({ POSTGRES_DB: "shop" });
    await sql("CREATE TABLE orders AS SELECT 7", "shop");
    const time = await readTime();
    await sql("DROP DATABASE shop");
    await flush();
    await recover(time);
    expect(await sql("TABLE orders", "shop")).toBe("7");
  });

  it("starts on a backup that is newer than the log, on a stopped one, and on one of pg_basebackup", async () => {
    await begin();
    await archive(2);
    await box.sh("cp -a log shipped");
    await archive(3);
    await box.copyFrozen("newer");
    expect(await recover("end", "newer")).toBe("1 2 3");
    await box.exec("pg_basebackup -U postgres -c fast -D /log/streamed");
    await box.stop();
    await box.sh("rm -r shipped; mv log/streamed streamed; cp -a db stopped");
    await box.start();
    await archive(4);
    const time = await readTime();
    await archive(5);
    for (const base of ["streamed", "stopped"]) expect(await recover(time, base)).toBe("1 2 3 4");
  });

  it("refuses to start, again and again, if a needed segment is missing or damaged", async () => {
    await begin();
    await archive(2);
    const early = await readTime();
    await archive(3, 4);
    const time = await readTime();
    await archive(5);
    const [first, , third, last] = (await box.sh(SEGMENTS)).split("\n").slice(-4);
    const damage = (file = "") => `printf rot | dd of=${file} bs=1 seek=90 conv=notrunc status=none`;
    for (const [until, harm] of [
      ["end", `rm ${third}`],
      ["end", damage(third)],
      ["end", damage(last)],
      [time, `rm ${third}`],
      [time, `rm ${first}`],
      [early, `rm ${first}`],
    ] as const) {
      await restore(until);
      await box.sh(harm);
      for (const _ of ["start", "restart"])
        await expect(box.start()).rejects.toThrow(/pitr: (?:the replay has failed|.* is damaged)/);
    }
    await restore(early);
    await box.sh(damage(last));
    await box.start();
    expect(await listRows()).toBe("1 2");
  });

  it("refuses to start, again and again, if the end of the log has been deleted", async () => {
    await begin();
    await archive(2);
    const early = await readTime();
    await archive(3, 4);
    const time = await readTime();
    const removeLast = `rm $(${SEGMENTS} | tail -n 1)`;
    for (const [until, harm] of [
      ["end", `rm $(${SEGMENTS})`],
      [early, "rm -r log/*/"],
      [time, "rm -r log/*/ log/keelson-log"],
      ["end", removeLast],
      [time, removeLast],
    ] as const) {
      await restore(until);
      await box.sh(harm);
      for (const _ of ["start", "restart"]) await expect(box.start()).rejects.toThrow(/pitr: .* been deleted/);
    }
    await restore(early);
    await box.sh(removeLast);
    await box.start();
    expect(await listRows()).toBe("1 2");
  });

  it("restores an idle database without segments, but not a backup from before its last commit", async () => {
    await begin();
    await archive(2);
    await box.copyFrozen("flushed");
    await box.sh("rm -r log/*/ log/keelson-log");
    await flush();
    await sql("CHECKPOINT");
    await box.copyFrozen("checkpointed");
    await box.sh("rm -rf log/*/");
    await expect(recover("end")).rejects.toThrow("has been deleted");
    expect(await recover("end", "flushed")).toBe("1 2");
    expect(await recover(await readTime(), "checkpointed")).toBe("1 2");
  });

  it("replays a log of Keelson 0.6.0, whose marker is empty", async () => {
    await begin();
    await archive(2);
    await box.copyFrozen("idle");
    await box.sh(": >log/keelson-log");
    expect(await recover("end")).toBe("1 2");
    await box.sh("rm -r shipped/*/");
    expect(await recover("end", "idle")).toBe("1 2");
  });

  it("accepts no client during a replay, and continues after each interruption", async () => {
    await begin({}, "-c", "max_connections=150");
    await sql("CREATE TABLE big AS SELECT generate_series(1, 2000000) n");
    await archive(2);
    const time = await readTime();
    await sql("DROP TABLE big");
    await archive(3);
    await restore(time);
    for (const [line, signal] of [
      ["replaying the log", "SIGINT"],
      ["restored log file", "SIGKILL"],
      ["restored log file", "SIGINT"],
      ["selected new timeline", "SIGKILL"],
    ] as const) {
      await box.launch();
      await expect.poll(() => box.output, { interval: 5, timeout: scaled(60_000) }).toContain(line);
      await box.stop(signal);
      expect(box.output).not.toMatch(/listening on IPv|Unix socket "\/(?:var|run|tmp)/);
    }
    await box.start();
    expect([await listRows(), await sql("SELECT count(*) FROM big")]).toEqual(["1 2", "2000000"]);
  });

  it("writes nothing while the database is idle", async () => {
    await begin({ POSTGRES_USER: "shop", PGPORT: "5433" }, "postgres", "-c", "work_mem=7MB");
    expect(await sql("SHOW work_mem")).toBe("7MB");
    await flush();
    const files = await box.sh(SEGMENTS);
    await sql("CHECKPOINT");
    await box.exec("PGPORT=1 bash /pitr.sh flush");
    expect(await box.sh(SEGMENTS)).toBe(files);
  });

  it("reports a stalled archive, and catches up", async () => {
    await begin();
    await archive(2);
    await box.sh("chmod 500 log/*/*/");
    await insert(3);
    await expect(flush()).rejects.toThrow("archiving is stalled");
    await box.sh("chmod 700 log/*/*/");
    await sql("SELECT pg_reload_conf()");
    await flush();
    expect(await recover("end")).toBe("1 2 3");
  });

  it("accepts a repeated segment, and keeps the logs of other databases apart", async () => {
    await begin();
    await archive(2, 3, 4);
    const repeat = `cd $PGDATA; gosu postgres bash /pitr.sh archive pg_wal/${(await box.sh(SEGMENTS)).slice(-28, -4)}`;
    await box.exec(repeat);
    expect(await box.sh("find log -name '*.replaced-*'")).toBe("");
    await box.sh(`: >$(${SEGMENTS} | tail -n 1)`);
    await box.exec(repeat);
    expect(await box.sh("find log -name '*.replaced-*' | wc -l; find log -name '*.zst' -empty")).toBe("1");

    // An import of an older copy, whose files belong to another user.
    await box.stop();
    await box.sh("rm -r db; cp -a base db; chown -R 70 db");
    await box.start();
    await archive(5);
    expect(await recover("end")).toBe("1 5");

    await box.stop();
    await box.sh("rm -r db/* base shipped");
    await box.start();
    await box.copyFrozen("base");
    await sql("CREATE TABLE t (n int)");
    await archive(6);
    expect(await recover("end")).toBe("6");
  });

  it("names a new history when the log no longer continues the database, and only then", async () => {
    await begin();
    await archive(2);
    const names = new Set<string>();
    const countAfter = async (change: string) => {
      await box.stop();
      await box.sh(change);
      await box.start();
      names.add(await box.sh("ls log/keelson-history-*"));
      return names.size;
    };
    expect(await countAfter("true")).toBe(1);
    expect(await countAfter("true")).toBe(1);
    expect(await countAfter("rm -r db; cp -a base db")).toBe(2);
    await box.stop();
    await box.start("sh", "-c", "gosu postgres pg_resetwal $PGDATA && exec bash /pitr.sh");
    expect(await countAfter("true")).toBe(3);
    await box.stop();
    await box.start("docker-entrypoint.sh", "postgres");
    expect(await countAfter("true")).toBe(4);
    expect(await countAfter("rm -r db/*")).toBe(5);
  });

  it("does not silently end the archiving that a database has configured", async () => {
    box = await PostgresBox.create(17);
    await box.start("docker-entrypoint.sh", "postgres");
    await sql("ALTER SYSTEM SET archive_mode = on");
    await sql("ALTER SYSTEM SET archive_command = 'true'");
    await box.stop();
    await expect(box.start()).rejects.toThrow("has its own archive_command");
    await box.start("-c", "archive_mode=off");
    await flush();
    await box.stop();
    await box.start();
    expect(box.output).toContain("has its own archive_command");
  });

  it("refuses a command that would ignore the request or the archive", async () => {
    await begin();
    await restore("end");
    await expect(box.start("sh", "-c", "postgres")).rejects.toThrow("if the command begins with postgres");
    await expect(box.start("-c", "archive_command=true")).rejects.toThrow("remove the archive settings");
    await box.sh("rm log/keelson-replay");
    await box.start("docker-entrypoint.sh", "postgres");
    await expect(flush()).rejects.toThrow("does not archive its log");
  });
});
