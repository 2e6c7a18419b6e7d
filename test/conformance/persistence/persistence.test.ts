// Compares RDB persistence with redis-server's. Each server loads the other's files, and SAVE, BGSAVE and
// SHUTDOWN give the same replies, including when the save fails.
import { describe, expect, test } from "bun:test";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/ports.ts";
import { run } from "../../support/process.ts";
import { repetitions, variants } from "../../support/repetitions.ts";
import {
  contents,
  replicationInfo,
  untilCaughtUp,
  untilLinked,
} from "../../support/replication/replication.ts";
import {
  type Flags,
  MAIN,
  type Server,
  startSlotmesh,
  startRedis,
  startSubject,
} from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
/** The servers of this file have only the RDB file. */
const STANDALONE: Flags = { "cluster-enabled": "no", appendonly: "no" };

type Start = (flags: Flags, dir: string) => Promise<Server>;
const redis: Start = (flags, dir) => startRedis(scope, flags, { dir });
const slotmesh: Start = (flags, dir) => startSlotmesh(scope, { ...STANDALONE, ...flags }, { dir });

/** Writes strings in every RDB string encoding to several databases, some with a TTL. */
async function fill(client: Client): Promise<void> {
  for (const database of [0, 3, 15]) {
    await client.ok("SELECT", database);
    const values = ["", "x", "12", "-129", "70000", "2147483648", "ab".repeat(3000), "\r\n\0\xff", "0012"];
    await client.mustAll(values.map((value, i) => ["SET", `value:${i}`, Buffer.from(value, "latin1")]));
    await client.mustAll(values.map((value, i) => ["SET", `expires:${i}`, value, "PX", 1e9 + i]));
    await client.ok("SET", Buffer.from([0, 255, 13, 10]), "binary");
    await client.ok("SET", "k".repeat(20_000), "a long key");
    const many = Array.from({ length: repetitions(100, 500) }, (_, i) => [
      "SET",
      `many:${i}:${database}`,
      i * 7919,
    ]);
    await client.mustAll(many);
  }
}

async function readAllKeys(client: Client): Promise<string[]> {
  const found: string[] = [];
  for (const database of [0, 3, 15]) {
    await client.ok("SELECT", database);
    found.push(...(await contents(client)).map((line) => `${database} ${line}`));
  }
  return found;
}

async function lastLoaded(client: Client): Promise<string> {
  return /rdb_last_load_keys_loaded:\d+/.exec(await client.text("INFO", "persistence"))![0];
}

describe("RDB files are interchangeable with redis-server's", () => {
  const forms: [string, Flags][] = [
    ["default settings", {}],
    ["without compression and checksum", { rdbcompression: "no", rdbchecksum: "no" }],
    ["custom dbfilename", { dbfilename: "other.rdb" }],
  ];
  const directions: [string, Start, Start][] = [
    ["slotmesh to redis-server", slotmesh, redis],
    ["redis-server to slotmesh", redis, slotmesh],
    ["slotmesh to slotmesh", slotmesh, slotmesh],
  ];
  const cases = directions.flatMap(([direction, from, to]) =>
    forms.map(([form, flags]) => ({ direction, form, from, to, flags })),
  );

  test.each(variants(cases, 0, 4))("$direction, $form", async ({ from, to, flags }) => {
    const dir = tempDir(scope);
    const writer = await from({ ...flags, save: "3600 1" }, dir);
    const client = await writer.connect();
    await fill(client);
    const expected = await readAllKeys(client);
    await writer.stop();
    const reader = await to(flags, dir);
    const again = await reader.connect();
    expect(await lastLoaded(again)).toBe(`rdb_last_load_keys_loaded:${expected.length}`);
    expect(await readAllKeys(again)).toEqual(expected);
  });

  test("redis-check-rdb accepts a slotmesh file", async () => {
    const server = await slotmesh({}, tempDir(scope));
    const client = await server.connect();
    await fill(client);
    await client.ok("SAVE");
    const { code, output } = await run(["redis-check-rdb", join(server.dir, "dump.rdb")]);
    expect(output).toContain("RDB looks OK");
    expect(output).toContain("Checksum OK");
    expect(code).toBe(0);
  });
});

test("BGSAVE writes a point-in-time snapshot", async () => {
  const server = await slotmesh({}, tempDir(scope));
  const client = await server.connect();
  const keys = Array.from({ length: repetitions(6000, 30_000) }, (_, i) => i);
  await client.mustAll(keys.map((key) => ["SET", `key:${key}`, "before".repeat(50)]));
  // Send the writes in the same pipeline as BGSAVE, so that the first write runs before the snapshot has
  // saved any keys.
  const after = keys.flatMap((key): [string, ...string[]][] => {
    if (key % 3 === 0) return [["SET", `key:${key}`, "after"]];
    return key % 3 === 1 ? [["DEL", `key:${key}`]] : [["SET", `new:${key}`, "after"]];
  });
  await client.mustAll([["BGSAVE"], ...after]);
  await eventually(
    async () => (await client.text("INFO", "persistence")).includes("rdb_bgsave_in_progress:0"),
    "the background save finishes",
  );
  expect(await client.text("INFO", "persistence")).toContain(`rdb_changes_since_last_save:${after.length}`);
  await server.stop("SIGKILL");
  const reader = await redis({}, server.dir);
  const again = await reader.connect();
  expect(await again.ask("DBSIZE")).toBe(keys.length);
  const values = await again.pipeline(keys.map((key) => ["GET", `key:${key}`]));
  expect(new Set(values.map(({ raw }) => raw.toString())).size).toBe(1);
});

test("rdb_changes_since_last_save and rdb_saves match Redis's, including when FLUSHALL saves", async () => {
  const counted = async (client: Client): Promise<string[] | null> =>
    (await client.text("INFO", "persistence")).match(/rdb_(changes_since_last_save|saves):\d+/g);
  const flags = { save: "3600 1", "enable-debug-command": "yes" };
  const servers = [await redis(flags, tempDir(scope)), await slotmesh(flags, tempDir(scope))];
  const pair = await Promise.all(servers.map((server) => server.connect()));
  const requests =
    "SET a 1; SET b 1; FLUSHALL; FLUSHALL; SET a 1; SAVE; SET a 2; DEBUG RELOAD; MULTI; SET b 1; FLUSHALL; SET c 1; EXEC; FLUSHDB";
  let isQueued = false;
  for (const request of requests.split("; ")) {
    await expectEqual(pair, ...request.split(" "));
    isQueued = request === "MULTI" || (isQueued && request !== "EXEC");
    if (isQueued) continue; // inside MULTI, INFO would be queued, and its time-dependent fields would make the EXEC replies differ
    const [expected, found] = await Promise.all(pair.map(counted));
    expect({ request, counted: found }).toEqual({ request, counted: expected });
  }
});

/** Sends the request to both servers, asserts that the replies are byte-identical, and returns the reply. */
async function expectEqual(pair: readonly Client[], ...request: (string | number)[]): Promise<string> {
  const [expected, found] = await Promise.all(pair.map((client) => client.reply(...request)));
  expect({ request, reply: found!.raw.toString() }).toEqual({ request, reply: expected!.raw.toString() });
  return found!.raw.toString();
}

async function untilSaved(pair: readonly Client[]): Promise<void> {
  for (const client of pair) {
    const isDone = async (): Promise<boolean> =>
      (await client.text("INFO", "persistence")).includes("rdb_bgsave_in_progress:0");
    await eventually(isDone, "no background save is in progress");
  }
}

async function persistenceInfo(client: Client): Promise<string[]> {
  const text = await client.text("INFO", "persistence");
  // Drop the fields that differ between servers: times, copy-on-write sizes and save progress.
  return text.split("\r\n").filter((line) => !/_time|_cow_|_fork_perc|_save_keys_/.test(line));
}

describe("SAVE, BGSAVE and SHUTDOWN reply like Redis", () => {
  test("when saving succeeds", async () => {
    const flags = { save: "3600 1000" };
    const servers = [
      await startRedis(scope, flags),
      await startSubject(scope, { ...STANDALONE, ...flags }),
    ] as const;
    const pair = await Promise.all(servers.map((server) => server.connect()));
    const words = [["SAVE"], ["SAVE", "x"], ["BGSAVE", "x"], ["BGSAVE", "SCHEDULE", "x"], ["LASTSAVE", "x"]];
    for (const request of words) await expectEqual(pair, ...request);
    await expectEqual(pair, "SET", "a", "b");
    await expectEqual(pair, "MSET", "a", "b", "c", "d");
    expect(await persistenceInfo(pair[1]!)).toEqual(await persistenceInfo(pair[0]!));
    await expectEqual(pair, "BGSAVE");
    await untilSaved(pair);
    await expectEqual(pair, "DEL", "a", "c", "e");
    await expectEqual(pair, "BGSAVE", "schedule");
    await untilSaved(pair);
    expect(await persistenceInfo(pair[1]!)).toEqual(await persistenceInfo(pair[0]!));
    for (const client of pair) {
      const at = Number(await client.ask("LASTSAVE"));
      expect(Math.abs(at - Date.now() / 1000)).toBeLessThan(60);
    }
    for (const name of ["save", "dbfilename", "stop-writes-on-bgsave-error", "rdbchecksum", "rdbcompression"])
      await expectEqual(pair, "CONFIG", "GET", name);
  });

  test("when saving fails", async () => {
    const flags = { save: "3600 1" };
    const servers = [
      await startRedis(scope, flags),
      await startSubject(scope, { ...STANDALONE, ...flags }),
    ] as const;
    const pair = await Promise.all(servers.map((server) => server.connect()));
    // Make saves fail: not even root can rename a file over a non-empty directory.
    for (const { dir } of servers) mkdirSync(join(dir, "dump.rdb", "x"), { recursive: true });
    const same = (...request: (string | number)[]): Promise<string> => expectEqual(pair, ...request);
    await same("SET", "a", "b");
    await same("SAVE");
    await same("SET", "a", "c");
    await same("BGSAVE");
    await untilSaved(pair);
    expect(await same("SET", "a", "d")).toStartWith("-MISCONF ");
    for (const request of [["PING"], ["GET", "a"], ["DEL", "a"], ["EXISTS", "a"], ["FLUSHALL"]])
      await same(...request);
    expect(await persistenceInfo(pair[1]!)).toEqual(await persistenceInfo(pair[0]!));
    await same("CONFIG", "SET", "stop-writes-on-bgsave-error", "no");
    await same("SET", "a", "e");
    await same("CONFIG", "SET", "stop-writes-on-bgsave-error", "yes");
    await same("SET", "a", "f");
    await same("CONFIG", "SET", "save", "");
    await same("SET", "a", "g");
    await same("CONFIG", "SET", "save", "1000 1");
    await same("SET", "a", "h");
    expect(await same("SHUTDOWN")).toBe("-ERR Errors trying to SHUTDOWN. Check logs.\r\n");
    await same("SHUTDOWN", "NOW");
    await same("SHUTDOWN", "SAVE");
    for (const { child } of servers) {
      child.kill("SIGTERM");
      const refusals = (): number =>
        child.output.split("Error trying to save the DB, can't exit.").length - 1;
      await eventually(() => refusals() === 4, "SIGTERM fails to save, like the three SHUTDOWN commands");
    }
    await same("GET", "a");
    for (const { dir } of servers) rmSync(join(dir, "dump.rdb"), { recursive: true });
    await same("BGSAVE");
    await untilSaved(pair);
    await same("SET", "a", "i");
    for (const { dir } of servers) {
      rmSync(join(dir, "dump.rdb"));
      mkdirSync(join(dir, "dump.rdb", "x"), { recursive: true });
    }
    for (const server of servers) {
      const client = await server.connect();
      client.write("SHUTDOWN FORCE\r\n");
      expect((await client.untilClosed()).toString()).toBe("");
      expect((await server.child.exited).code).toBe(0);
    }
  });
});

describe("an RDB file that cannot be loaded aborts startup and is left unchanged", () => {
  async function startupError(dir: string): Promise<string> {
    const path = join(dir, "dump.rdb");
    const before = readFileSync(path);
    const flags = ["--port", String(await freePort()), "--cluster-enabled", "no"];
    const result = await run([process.execPath, MAIN, "server", ...flags], { cwd: dir });
    expect(result.code).toBe(1);
    expect(readFileSync(path).equals(before)).toBe(true);
    const errorLines = result.output.split("\n").filter((line) => line.startsWith("slotmesh: "));
    expect(errorLines.length).toBe(1);
    expect(errorLines[0]).toContain(path);
    expect(result.output).not.toMatch(/\bat .*\.[jt]s:\d+/);
    return errorLines[0]!;
  }

  test("truncated file, wrong checksum, wrong signature or unknown version", async () => {
    const server = await redis({}, tempDir(scope));
    const client = await server.connect();
    await client.mustAll(Array.from({ length: 50 }, (_, i) => ["SET", `key:${i}`, "value"]));
    await client.ok("SAVE");
    await server.stop();
    const path = join(server.dir, "dump.rdb");
    const intact = readFileSync(path);
    const damage: [string, Uint8Array][] = [
      ["unexpected end of file", intact.subarray(0, intact.length >> 1)],
      ["unexpected end of file", intact.subarray(0, intact.length - 1)],
      ["unexpected end of file", intact.subarray(0, 0)],
      ["unexpected end of file", intact.subarray(0, 5)],
      ["Wrong RDB checksum", Buffer.concat([intact.subarray(0, -1), Buffer.of(intact.at(-1)! ^ 1)])],
      ["Wrong signature", Buffer.concat([Buffer.from("RODIS"), intact.subarray(5)])],
      ["Can't handle RDB format version 9999", Buffer.concat([Buffer.from("REDIS9999"), intact.subarray(9)])],
    ];
    for (const [reason, bytes] of variants(damage, 0, 4, 6)) {
      writeFileSync(path, bytes);
      expect(await startupError(server.dir)).toContain(reason);
    }
  });

  test("keys outside database 0 on a node that is not in solo mode", async () => {
    const server = await slotmesh({ save: "1000 1" }, tempDir(scope));
    const client = await server.connect();
    await client.ok("SELECT", 3);
    await client.ok("SET", "a", "b");
    await server.stop();
    const port = String(await freePort());
    const result = await run([process.execPath, MAIN, "server", "--port", port, "--cluster-solo", "no"], {
      cwd: server.dir,
    });
    expect(result.code).toBe(1);
    expect(result.output).toContain("database 3 is out of range: this server has 1 (");
  });
});

describe("a restart from an RDB file allows a partial resync", () => {
  const pairs: [string, Start, Start][] = [
    ["slotmesh replica, redis-server master", redis, slotmesh],
    ["redis-server replica, slotmesh master", slotmesh, redis],
    ["slotmesh replica, slotmesh master", slotmesh, slotmesh],
  ];

  const syncs = async (client: Client, which: string): Promise<number> =>
    Number(new RegExp(`${which}:(\\d+)`).exec(await client.text("INFO", "stats"))![1]);

  test.each(variants(pairs, 0, 1))("the replica restarts: %s", async (_, startMaster, startReplica) => {
    const master = await startMaster({ "repl-diskless-sync-delay": 0 }, tempDir(scope));
    const writes = await master.connect();
    await fill(writes);
    const flags = { save: "3600 1", replicaof: `127.0.0.1 ${master.port}` };
    const first = await startReplica(flags, tempDir(scope));
    const reads = await first.connect();
    await untilLinked(reads);
    await writes.ok("SELECT", 3);
    await writes.ok("SET", "before", 1);
    await untilCaughtUp(writes, reads);
    await first.stop();
    await writes.ok("SET", "meanwhile", 1);
    const second = await startReplica(flags, first.dir);
    const again = await second.connect();
    await untilLinked(again);
    await writes.ok("SET", "after", 1);
    await untilCaughtUp(writes, again);
    expect(await readAllKeys(again)).toEqual(await readAllKeys(writes));
    expect(await syncs(writes, "sync_full")).toBe(1);
    expect(await syncs(writes, "sync_partial_ok")).toBe(1);
  });

  test.each(variants(pairs, 2))("the master restarts: %s", async (_, startMaster, startReplica) => {
    const flags = { save: "3600 1", "repl-diskless-sync-delay": 0, "shutdown-timeout": 10 };
    const first = await startMaster(flags, tempDir(scope));
    const writes = await first.connect();
    await fill(writes);
    const replica = await startReplica({ replicaof: `127.0.0.1 ${first.port}` }, tempDir(scope));
    const reads = await replica.connect();
    await untilLinked(reads);
    await writes.ok("SET", "before", 1);
    await untilCaughtUp(writes, reads);
    await first.stop();
    const start = startMaster === redis ? startRedis : startSlotmesh;
    const own = startMaster === redis ? {} : STANDALONE;
    const second = await start(scope, { ...own, ...flags }, { dir: first.dir, port: first.port });
    const again = await second.connect();
    await untilLinked(reads);
    await again.ok("SET", "after", 1);
    await untilCaughtUp(again, reads);
    expect(await readAllKeys(reads)).toEqual(await readAllKeys(again));
    expect(await syncs(again, "sync_full")).toBe(0);
    expect(await syncs(again, "sync_partial_ok")).toBe(1);
    expect((await replicationInfo(again)).get("master_replid")).toBe(
      (await replicationInfo(reads)).get("master_replid"),
    );
  });
});

test("SHUTDOWN waits for lagging replicas, and SHUTDOWN ABORT cancels it", async () => {
  const flags = { "repl-diskless-sync-delay": 0, "shutdown-timeout": 30 };
  for (const start of [redis, slotmesh]) {
    const master = await start(flags, tempDir(scope));
    const replica = await redis({ replicaof: `127.0.0.1 ${master.port}` }, tempDir(scope));
    const reads = await replica.connect();
    await untilLinked(reads);
    const client = await master.connect();
    await client.ok("SET", "a", "b");
    await untilCaughtUp(client, reads);
    replica.child.kill("SIGSTOP");
    await client.ok("SET", "a", "c");
    const shutdownClient = await master.connect();
    const shutdownReply = shutdownClient.reply("SHUTDOWN");
    await master.child.waitForOutput("Waiting for replicas before shutting down.");
    const second = await master.connect();
    const secondShutdownReply = second.reply("SHUTDOWN");
    // Reads continue while writes are paused.
    expect(await client.ask("GET", "a")).toBe("c");
    expect(await client.text("INFO", "server")).toMatch(/^shutdown_in_milliseconds:([12]\d{4}|30000)\r$/m);
    const writer = await master.connect();
    const written = writer.reply("SET", "a", "d");
    // Requests on different connections can arrive in any order. Wait until all three have arrived before
    // aborting.
    const areAllBlocked = async (): Promise<boolean> =>
      (await client.text("CLIENT", "LIST")).match(/ flags=b /g)?.length === 3;
    await eventually(areAllBlocked, "both SHUTDOWN clients and the writer are blocked");
    expect(await client.ask("SHUTDOWN", "ABORT")).toBe("OK");
    expect((await shutdownReply).raw.toString()).toBe("-ERR Errors trying to SHUTDOWN. Check logs.\r\n");
    expect((await secondShutdownReply).raw.toString()).toBe(
      "-ERR Errors trying to SHUTDOWN. Check logs.\r\n",
    );
    expect((await written).raw.toString()).toBe("+OK\r\n");
    expect(await client.ask("SHUTDOWN", "ABORT")).toBe("-ERR No shutdown in progress.");
    expect(await client.ask("GET", "a")).toBe("d");
    const again = await master.connect();
    again.write("SHUTDOWN\r\n");
    const waits = (): boolean => master.child.output.split("Waiting for replicas before").length === 3;
    await eventually(waits, "the second shutdown waits for replicas");
    replica.child.kill("SIGCONT");
    expect((await again.untilClosed(20_000)).toString()).toBe("");
    expect((await master.child.exited).code).toBe(0);
    await eventually(async () => (await reads.ask("GET", "a")) === "d", "the replica has the last write");
  }
});

describe("signals follow shutdown-on-sigterm and shutdown-on-sigint", () => {
  const REFUSED = "Error trying to save the DB, can't exit.";
  const cases = [
    ["SIGTERM", "nosave", "3600 1", true, "0, nothing saved"],
    ["SIGINT", "save", "", true, "0, saved"],
    ["SIGTERM", "nosave now", "3600 1", true, "0, nothing saved"],
    ["SIGINT", "default", "3600 1", false, "keeps running"],
    ["SIGTERM", "save force", "", false, "0, nothing saved"],
  ] as const;
  const title = "%s, %s, save points %j, saving works: %p";
  test.each(variants(cases, 0, 1, 3))(title, async (signal, how, save, works, expected) => {
    const flags = { save, [`shutdown-on-${signal.toLowerCase()}`]: how };
    for (const startOne of [redis, slotmesh]) {
      const server = await startOne(flags, tempDir(scope));
      const { child, name } = server;
      await (await server.connect()).ok("SET", "a", 1);
      const path = join(server.dir, "dump.rdb");
      if (!works) mkdirSync(join(path, "x"), { recursive: true });
      child.kill(signal);
      await eventually(
        () => !child.isRunning || child.output.includes(REFUSED),
        "the server exits or logs that it cannot",
      );
      const saved = works && existsSync(path) ? "saved" : "nothing saved";
      const outcome = child.isRunning ? "keeps running" : `${(await child.exited).code}, ${saved}`;
      expect(`${name}: ${outcome}`).toBe(`${name}: ${expected}`);
    }
  });
});
