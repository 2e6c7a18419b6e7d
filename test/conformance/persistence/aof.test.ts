// Compares the append-only file (AOF) with redis-server's. Each server loads the other's files, the same
// requests produce the same files, and both servers load or reject the same damaged files.
import { describe, expect, test } from "bun:test";
import {
  copyFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { parseInfo } from "../../support/info.ts";
import { peerProgram } from "../../support/peers.ts";
import { run } from "../../support/process.ts";
import { variants } from "../../support/repetitions.ts";
import { type Flags, type Server, startRedis, startSubject } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";
import { withoutChecksums } from "../../support/persistence/aof-text.ts";

const scope = fileScope();
const STANDALONE: Flags = { "cluster-enabled": "no" };
/** The last two are the defaults of redis-server. */
const ON: Flags = { appendonly: "yes", appendfsync: "everysec", "aof-timestamp-enabled": "no" };

type Start = (flags: Flags, dir: string) => Promise<Server>;
const redis: Start = (flags, dir) => startRedis(scope, { ...ON, ...flags }, { dir });
const ours: Start = (flags, dir) => startSubject(scope, { ...STANDALONE, ...ON, ...flags }, { dir });

const FAR_FUTURE_AT_MS = 4_000_000_000_000;

/** Writes small and large values of every type to several databases, including TTLs and transactions. */
async function fill(client: Client, round: string): Promise<void> {
  const numbers = Array.from({ length: 700 }, (_, i) => `${round}${i}`);
  for (const database of [0, 3]) {
    await client.mustAll([
      ["SELECT", database],
      ["SET", `string${round}`, "\r\n*1\r\n\0\xff"],
      ["SET", `expires${round}`, "v", "PXAT", FAR_FUTURE_AT_MS],
      ["SET", "passing", "v", "PX", 1],
      ["RPUSH", `list${round}`, "a", "b", 17],
      ["RPUSH", `long${round}`, ...numbers],
      ["SADD", `ints${round}`, 1, 2, 3],
      ["SADD", `set${round}`, ...numbers],
      ["HSET", `hash${round}`, "f", "v", "g", "1.5"],
      ["HSET", `fields${round}`, ...numbers],
      ["ZADD", `zset${round}`, "1.5", "a", "inf", "b"],
      ["ZADD", `scores${round}`, ...numbers.flatMap((member, i) => [i / 3, member])],
      ["PEXPIREAT", `zset${round}`, FAR_FUTURE_AT_MS],
      ["XADD", `stream${round}`, "*", "f", "v"],
      ["XADD", `stream${round}`, "MAXLEN", "~", 1, "*", "f", "w"],
      ["XGROUP", "CREATE", `stream${round}`, "g", 0],
      ["XREADGROUP", "GROUP", "g", "c", "STREAMS", `stream${round}`, ">"],
      ["MULTI"],
      ["INCR", "count"],
      ["LPOP", `list${round}`],
      ["SELECT", 5],
      ["SPOP", "nothing"],
      ["APPEND", "text", round],
      ["EXEC"],
    ]);
  }
}

const digest = (client: Client): Promise<string> => client.text("DEBUG", "DIGEST");
const aofInfo = async (client: Client): Promise<ReadonlyMap<string, string>> =>
  parseInfo(await client.text("INFO", "persistence"));

async function untilRewritten(client: Client): Promise<void> {
  await eventually(async () => (await aofInfo(client)).get("aof_rewrite_in_progress") === "0");
  expect((await aofInfo(client)).get("aof_last_bgrewrite_status")).toBe("ok");
}

/**
 * Waits until the AOF buffer, if there is one, has been written. redis-server delays writes while an fsync is
 * in progress.
 */
async function untilWritten(client: Client): Promise<void> {
  await eventually(async () => ((await aofInfo(client)).get("aof_buffer_length") ?? "0") === "0");
}

describe("each server loads the AOF that the other wrote", () => {
  const directions: [string, Start, Start][] = [
    ["slotmesh to redis-server", ours, redis],
    ["redis-server to slotmesh", redis, ours],
  ];
  const forms: [string, Flags][] = [
    ["default settings", {}],
    ["no RDB preamble, with timestamps", { "aof-use-rdb-preamble": "no", "aof-timestamp-enabled": "yes" }],
    ["custom directory and file names", { appenddirname: "other dir", appendfilename: "other.log" }],
  ];
  const cases = directions.flatMap(([way, from, to]) =>
    forms.map(([form, flags]) => ({ way, form, from, to, flags })),
  );

  test.each(variants(cases, 0, 1, 3))("$way, $form", async ({ from, to, flags }) => {
    const writer = await from(flags, tempDir(scope));
    const client = await writer.connect();
    await fill(client, "a");
    await client.ok("SELECT", 0);
    await client.must("BGREWRITEAOF");
    await untilRewritten(client);
    await fill(client, "b");
    for (const database of [3, 0]) {
      await client.ok("SELECT", database);
      await eventually(async () => (await client.ask("EXISTS", "passing")) === 0);
    }
    const expected = await digest(client);
    await untilWritten(client);
    await writer.stop("SIGKILL");
    const { appenddirname = "appendonlydir", appendfilename = "appendonly.aof" } = flags;
    const manifest = join(writer.dir, String(appenddirname), `${appendfilename}.manifest`);
    const base = readdirSync(dirname(manifest)).find((name) => name.includes(".base."))!;
    const beginsWithTime = readFileSync(join(dirname(manifest), base), "latin1").startsWith("#TS:");
    expect(beginsWithTime).toBe(flags["aof-timestamp-enabled"] === "yes");
    const { code, output } = await run([peerProgram("redis", "check-aof"), manifest]);
    expect(output).toContain("All AOF files and manifest are valid");
    expect(code).toBe(0);
    const reader = await to(flags, writer.dir);
    const again = await reader.connect();
    expect(await digest(again)).toBe(expected);
    expect(await again.ask("PEXPIRETIME", "zseta")).toBe(FAR_FUTURE_AT_MS);
    await again.ok("SET", "more", "x");
    expect(await again.text("DEBUG", "LOADAOF")).toBe("OK");
    expect(await again.ask("GET", "more")).toBe("x");
  });
});

/**
 * Returns the names and contents of the files in the AOF directory. Omits the contents of RDB files, which
 * differ between servers, slotmesh's checksums, and the replication offsets in Redis's manifest.
 */
function filesOf({ dir }: Server): readonly (readonly [string, string])[] {
  const path = join(dir, "appendonlydir");
  if (!existsSync(path)) return [];
  const textOf = (name: string): string =>
    name.endsWith(".rdb") || statSync(join(path, name)).isDirectory()
      ? ""
      : withoutChecksums(readFileSync(join(path, name), "latin1")).replaceAll(/ (start|end)offset \d+/g, "");
  return readdirSync(path)
    .toSorted()
    .map((name) => [name, textOf(name)]);
}

async function pairOf(flags: Flags = {}): Promise<readonly [Server, Server]> {
  return [await redis(flags, tempDir(scope)), await ours(flags, tempDir(scope))];
}

/** Sends a request to both servers, checks that the replies are identical, and returns the reply. */
async function same(pair: readonly Client[], ...request: (string | number)[]): Promise<string> {
  const [theirs, mine] = await Promise.all(pair.map((client) => client.reply(...request)));
  expect({ request, reply: mine!.raw.toString() }).toEqual({ request, reply: theirs!.raw.toString() });
  return mine!.raw.toString();
}

test("the same requests produce the same AOF files and the same INFO persistence fields", async () => {
  const servers = await pairOf();
  const pair = await Promise.all(servers.map((server) => server.connect()));
  const compare = async (): Promise<void> => {
    await Promise.all(pair.map(untilWritten));
    await eventually(() => expect(filesOf(servers[1])).toEqual(filesOf(servers[0])) === undefined);
    const [theirs, mine] = await Promise.all(pair.map(aofInfo));
    expect([...mine!.keys()]).toEqual([...theirs!.keys()]);
    const plain = (info: ReadonlyMap<string, string>): string[] =>
      [...info]
        .filter(([name]) => name.startsWith("aof_") && !/_(size|sec|fsync)$/.test(name))
        .map((field) => field.join(":"));
    expect(plain(mine!)).toEqual(plain(theirs!));
  };
  await compare();
  await same(pair, "SET", "a", "1");
  await same(pair, "MULTI");
  for (const request of [
    ["SET", "a", 2],
    ["SELECT", 4],
    ["RPUSH", "l", 1, 2],
    ["GET", "a"],
  ])
    await same(pair, ...request);
  await same(pair, "EXEC");
  for (const request of [
    ["LPOP", "l"],
    ["LPOP", "no"],
    ["DEL", "l", "no"],
    ["SELECT", 0],
    ["INCRBYFLOAT", "a", "0.5"],
  ])
    await same(pair, ...request);
  await compare();
  expect(await same(pair, "BGREWRITEAOF")).toBe("+Background append only file rewriting started\r\n");
  await Promise.all(pair.map(untilRewritten));
  await same(pair, "SET", "b", "1");
  await compare();
  await same(pair, "CONFIG", "RESETSTAT");
  await compare();
  await same(pair, "CONFIG", "SET", "appendonly", "no");
  await same(pair, "SET", "c", "1");
  await compare();
  await same(pair, "CONFIG", "SET", "aof-use-rdb-preamble", "no");
  await same(pair, "FLUSHALL");
  await same(pair, "CONFIG", "SET", "appendonly", "yes");
  await Promise.all(pair.map(untilRewritten));
  await same(pair, "SET", "d", "1");
  await compare();
  await same(pair, "CONFIG", "SET", "aof-disable-auto-gc", "yes");
  await same(pair, "BGREWRITEAOF");
  await Promise.all(pair.map(untilRewritten));
  await compare();
  await same(pair, "CONFIG", "SET", "aof-disable-auto-gc", "no");
  await compare();
  await same(pair, "MULTI");
  await same(pair, "BGREWRITEAOF");
  await same(pair, "BGREWRITEAOF", "x");
  await same(pair, "EXEC");
  for (const name of ["appendfilename", "appenddirname"]) await same(pair, "CONFIG", "SET", name, "x");
  await same(pair, "CONFIG", "SET", "appendfsync", "sometimes");
});

describe("when the disk is full", () => {
  /**
   * Starts both servers with the first incremental AOF file linked to /dev/full, so that every write to it
   * fails.
   */
  async function fullPair(flags: Flags): Promise<readonly [Server, Server]> {
    const start = (startServer: Start): Promise<Server> => {
      const dir = tempDir(scope);
      mkdirSync(join(dir, "appendonlydir"));
      symlinkSync("/dev/full", join(dir, "appendonlydir", "appendonly.aof.1.incr.aof"));
      return startServer(flags, dir);
    };
    return [await start(redis), await start(ours)];
  }

  test("writes are rejected with a MISCONF error that names the cause", async () => {
    const servers = await fullPair({});
    // redis-server acknowledges the write that fails to reach the file, whereas slotmesh closes the connection.
    for (const server of servers)
      expect(await (await server.connect()).text("SET", "a", 1).catch(String)).toMatch(
        /^OK$|closed the connection/,
      );
    const pair = await Promise.all(servers.map((server) => server.connect()));
    for (const client of pair)
      await eventually(async () => (await aofInfo(client)).get("aof_last_write_status") === "err");
    expect(await same(pair, "SET", "a", 2)).toBe(
      "-MISCONF Errors writing to the AOF file: No space left on device\r\n",
    );
    for (const request of [["PING"], ["DEL", "a"]]) await same(pair, ...request);
    // redis-server returns the value that its AOF lacks, and a kill would then undo that write.
    expect(await pair[1]!.ask("GET", "a")).toStartWith("-MISCONF");
    await same(pair, "CONFIG", "SET", "appendonly", "no");
    await same(pair, "GET", "a");
    await same(pair, "SET", "a", 3);
  });

  test("with appendfsync always, the server exits without replying", async () => {
    for (const server of await fullPair({ appendfsync: "always" })) {
      const client = await server.connect();
      client.write("GET a\r\nSET a 1\r\n");
      expect((await client.untilClosed()).toString()).toBe("");
      expect((await server.child.exited).code).toBe(1);
      expect(server.child.output).toContain("Can't recover from AOF write error");
    }
  });
});

test("an RDB saved after the AOF was turned off is loaded at the next start, and redis-server can load it too", async () => {
  const server = await ours({}, tempDir(scope));
  const client = await server.connect();
  await client.ok("SET", "key", "old");
  await client.ok("CONFIG", "SET", "appendonly", "no");
  await client.ok("SET", "key", "new");
  await client.ok("SAVE");
  await server.stop("SIGKILL");
  const dir = tempDir(scope);
  copyFileSync(join(server.dir, "dump.rdb"), join(dir, "dump.rdb"));
  for (const next of [startRedis(scope, {}, { dir }), ours({}, server.dir)])
    expect(await (await (await next).connect()).ask("GET", "key")).toBe("new");
});

describe("startup with damaged or altered AOF files", () => {
  const incr = "appendonlydir/appendonly.aof.1.incr.aof";
  const base = "appendonlydir/appendonly.aof.1.base.rdb";
  const manifest = "appendonlydir/appendonly.aof.manifest";
  const alter = (name: string, change: (text: string) => string) => (dir: string) => {
    const path = join(dir, name);
    writeFileSync(path, change(readFileSync(path, "latin1")), "latin1");
  };
  const cases: [string, (dir: string) => void, Flags][] = [
    ["the files are unchanged", () => {}, {}],
    ["the last command is truncated", alter(incr, (text) => text.slice(0, -3)), {}],
    ["the last command is truncated, with aof-load-truncated no", alter(incr, (text) => text.slice(0, -3)), { "aof-load-truncated": "no" }],
    ["a MULTI has no EXEC", alter(incr, (text) => `${text}*1\r\n$5\r\nMULTI\r\n*2\r\n$3\r\nDEL\r\n$1\r\na\r\n`), {}],
    ["there is garbage at the end", alter(incr, (text) => `${text}rubbish\r\n`), {}],
    ["there is garbage in the middle", alter(incr, (text) => text.replace("$3", "?3")), {}],
    ["a command is unknown", alter(incr, (text) => `${text}*1\r\n$6\r\nNOSUCH\r\n`), {}],
    ["the file contains annotations", alter(incr, (text) => `#TS:1\r\n${text}#TS:2\r\n`), {}],
    ["the incremental file is empty", alter(incr, () => ""), {}],
    ["the incremental file is missing", (dir) => rmSync(join(dir, incr)), {}],
    ["the incremental file is a directory", (dir) => {
      rmSync(join(dir, incr));
      mkdirSync(join(dir, incr));
    }, {}],
    ["a directory has the name of the legacy single-file AOF", (dir) => mkdirSync(join(dir, "appendonly.aof")), {}],
    ["appenddirname is the name of the legacy single-file AOF", (dir) => {
      renameSync(join(dir, "appendonlydir"), join(dir, "appendonly.aof"));
    }, { appenddirname: "appendonly.aof" }],
    ["the base file is missing", (dir) => rmSync(join(dir, base)), {}],
    ["the base file is truncated", alter(base, (text) => text.slice(0, -9)), {}],
    ["the base file is garbage", alter(base, () => "rubbish"), {}],
    ["the data directory has no AOF directory", (dir) => rmSync(join(dir, "appendonlydir"), { recursive: true }), {}],
    ["the manifest is empty", alter(manifest, () => ""), {}],
    ["the manifest has an invalid line", alter(manifest, (text) => `${text}rubbish\n`), {}],
    ["the manifest lists its files twice", alter(manifest, (text) => text + text), {}],
    ["the first of two incremental files is truncated", (dir) => {
      copyFileSync(join(dir, incr), join(dir, incr.replace("1.incr", "2.incr")));
      truncateSync(join(dir, incr), 60);
      alter(manifest, (text) => `${text}file appendonly.aof.2.incr.aof seq 2 type i\n`)(dir);
    }, {}],
    ["there is only a legacy single-file AOF", (dir) => {
      cpSync(join(dir, incr), join(dir, "appendonly.aof"));
      rmSync(join(dir, "appendonlydir"), { recursive: true });
    }, {}],
    ["there is only a legacy single-file AOF with an RDB preamble", (dir) => {
      const parts = [base, incr].map((name) => readFileSync(join(dir, name)));
      writeFileSync(join(dir, "appendonly.aof"), Buffer.concat(parts));
      rmSync(join(dir, "appendonlydir"), { recursive: true });
    }, {}],
    ["the manifest lists a legacy AOF that has not been moved into the AOF directory yet", (dir) => {
      renameSync(join(dir, incr), join(dir, "appendonly.aof"));
      writeFileSync(join(dir, manifest), "file appendonly.aof seq 1 type b\n");
    }, {}],
  ]; // prettier-ignore
  const written = writeOnce();

  test.each(variants(cases, 1, 2, 3, 5, 7, 9, 14, 16, 18, 20, 22, 23))("%s", async (_, change, flags) => {
    const found = await Promise.all(
      [redis, ours].map(async (start) => {
        const dir = tempDir(scope);
        cpSync(await written, dir, { recursive: true });
        change(dir);
        const before = filesOf({ dir } as Server);
        const outcome = await start(flags, dir).catch((error: unknown) => String(error));
        if (typeof outcome === "string") {
          if (start === ours) expect(filesOf({ dir } as Server)).toEqual(before);
          return { outcome: "refused", output: outcome };
        }
        const client = await outcome.connect();
        await client.ok("SET", "behind", "it");
        await untilWritten(client);
        return { outcome: await digest(client), files: filesOf(outcome), output: "" };
      }),
    );
    const [theirs, mine] = found;
    expect({ ...mine, output: "" }).toEqual({ ...theirs, output: "" } as typeof mine & object);
    if (mine!.outcome !== "refused") return;
    const errorLines = mine!.output.split("\n").filter((line) => line.startsWith("slotmesh: "));
    expect(errorLines.length).toBe(1);
    expect(errorLines[0]).toMatch(/appendonlydir\/appendonly\.aof/);
    expect(mine!.output).not.toMatch(/\bat .*\.[jt]s:\d+/);
  });

  test("slotmesh refuses to start if only the manifest is missing, whereas redis-server would overwrite the files", async () => {
    const dir = tempDir(scope);
    cpSync(await written, dir, { recursive: true });
    rmSync(join(dir, manifest));
    const before = filesOf({ dir } as Server);
    await expect(ours({}, dir)).rejects.toThrow(/appendonly\.aof\.manifest: the manifest is missing/);
    expect(filesOf({ dir } as Server)).toEqual(before);
  });

  /**
   * Starts a redis-server that writes an AOF with a base file and an incremental file. Returns the data
   * directory.
   */
  async function writeOnce(): Promise<string> {
    const dir = tempDir(scope);
    const server = await redis({}, dir);
    const client = await server.connect();
    await client.mustAll([
      ["SET", "a", "1"],
      ["RPUSH", "l", 1, 2, 3],
      ["LPOP", "l"],
      ["SET", "last", "one"],
    ]);
    await server.stop();
    return dir;
  }
});
