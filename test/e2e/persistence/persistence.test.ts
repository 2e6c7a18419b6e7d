// Tests RDB persistence across restarts. Servers and clusters are stopped by signals, SHUTDOWN, kill -9 or
// the embedding API, and then started again.
import { afterEach, beforeEach, describe, expect, setDefaultTimeout, test } from "bun:test";
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { startCluster, startServer } from "../../../src/embed/index.ts";
import { Scope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { info } from "../../support/cluster.ts";
import { operate } from "../../support/clusters/operations.ts";
import { eventually } from "../../support/eventually.ts";
import { freePortRun } from "../../support/ports.ts";
import { type Child, spawn } from "../../support/process.ts";
import { longTest, repetitions, variants } from "../../support/repetitions.ts";
import { type Flags, MAIN, redisCli, ROOT, type Server, startSlotmesh } from "../../support/servers.ts";
import { canMount, smallDisk } from "../../support/persistence/disks.ts";
import { tempDir } from "../../support/temp.ts";

const hasTmpfs = await canMount(smallDisk);

setDefaultTimeout(120_000);

let scope: Scope;
beforeEach(() => {
  scope = new Scope();
});
afterEach(() => scope.close());

const SAVES: Flags = { appendonly: "no", save: "3600 100000" };

/** Starts a server and sets `key` to `value`. */
async function startWithKey(flags: Flags, dir = tempDir(scope)): Promise<{ server: Server; client: Client }> {
  const server = await startSlotmesh(scope, flags, { dir });
  const client = await server.connect();
  await client.ok("SET", "key", "value");
  return { server, client };
}

/** Starts an embedded server in `dir`, which is cheaper than a process, and returns the value of `key`. */
async function valueAfterRestart(dir: string): Promise<unknown> {
  await using server = await startServer({ dir, config: { save: "" } });
  return await server.command("GET", "key");
}

describe("one node", () => {
  // Outside a soak, "every write acknowledged before shutdown is in the RDB file" covers the save on a signal.
  for (const signal of ["SIGTERM", "SIGINT"] as const)
    longTest(`${signal} saves the data if save points are configured`, async () => {
      const { server } = await startWithKey(SAVES);
      expect((await server.child.stop(signal)).code).toBe(0);
      expect(await valueAfterRestart(server.dir)).toBe("value");
      expect(readdirSync(server.dir).filter((name) => name.includes("tmp"))).toEqual([]);
    });

  test.each(
    variants(
      [
        ["SHUTDOWN", SAVES, "value"],
        ["SHUTDOWN NOSAVE", SAVES, null],
        ["SHUTDOWN", { save: "" }, null],
        ["SHUTDOWN SAVE", { save: "" }, "value"],
        ["SHUTDOWN NOW", SAVES, "value"],
      ] as const,
      1,
      3,
    ),
  )("%s with %p", async (request, flags, expected) => {
    const { server, client } = await startWithKey(flags);
    client.write(`${request}\r\n`);
    expect((await server.child.exited).code).toBe(0);
    expect(existsSync(join(server.dir, "dump.rdb"))).toBe(expected !== null);
    expect(await valueAfterRestart(server.dir)).toBe(expected);
  });

  // Outside a soak, conformance/persistence/persistence.test.ts covers these directives.
  for (const [signal, how, flags, expected] of [
    ["SIGTERM", "nosave", SAVES, null],
    ["SIGTERM", "save now", { save: "" }, "value"],
    ["SIGINT", "nosave", SAVES, null],
  ] as const)
    longTest(`shutdown-on-${signal} ${how}`, async () => {
      const { server } = await startWithKey({ ...flags, [`shutdown-on-${signal.toLowerCase()}`]: how });
      expect((await server.child.stop(signal)).code).toBe(0);
      expect(await valueAfterRestart(server.dir)).toBe(expected);
    });

  test("a second SIGINT stops a node that is waiting for a replica, without saving", async () => {
    const { server, client } = await startWithKey(SAVES);
    const replica = await server.connect();
    replica.write("PSYNC ? -1\r\n");
    await eventually(() => replica.received.includes("repl-offset"), "the RDB transfer arrives");
    replica.write("REPLCONF ACK 0\r\n");
    const state = async (): Promise<string | undefined> => (await info(server.port, "replication"))["slave0"];
    await eventually(async () => (await state())?.includes("online") === true, "the replica is online");
    await client.ok("SET", "key", "it never says that it has this");
    server.child.kill("SIGINT");
    await server.child.waitForOutput("Waiting for replicas before shutting down");
    const signalledAtMs = Date.now();
    await eventually(
      () => Date.now() > signalledAtMs + 1050,
      "the second SIGINT no longer counts as a duplicate",
    );
    server.child.kill("SIGINT");
    expect((await server.child.exited).code).toBe(1);
    expect(existsSync(join(server.dir, "dump.rdb"))).toBe(false);
  });

  test("every write acknowledged before shutdown is in the RDB file", async () => {
    const { server } = await startWithKey(SAVES);
    const clients = await Promise.all(Array.from({ length: 8 }, () => server.connect()));
    const answered = clients.map(async (client, i) => {
      let last = -1;
      try {
        for (let n = 0; ; n++) {
          await client.ok("SET", `counter:${i}`, n);
          last = n;
        }
      } catch {
        return last;
      }
    });
    const hasBegun = async (): Promise<boolean> =>
      Number(await redisCli(["-p", server.port, "dbsize"])) === 9;
    await eventually(hasBegun, "all clients have written");
    server.child.kill("SIGTERM");
    const lastAcked = await Promise.all(answered);
    expect((await server.child.exited).code).toBe(0);
    expect(readdirSync(server.dir).filter((name) => name.includes("tmp"))).toEqual([]);
    const again = await startSlotmesh(scope, SAVES, { dir: server.dir });
    const client = await again.connect();
    for (const [i, last] of lastAcked.entries()) {
      // One more SET may have run, with its reply lost when the connection closed.
      const kept = Number(await client.ask("GET", `counter:${i}`)) - last;
      expect(kept === 0 || kept === 1).toBe(true);
    }
  });

  longTest("kill -9 keeps the data of the last background save", async () => {
    const { server, client } = await startWithKey(SAVES);
    await client.must("BGSAVE");
    const isSaved = async (): Promise<boolean> =>
      (await info(server.port, "persistence"))["rdb_changes_since_last_save"] === "0";
    await eventually(isSaved, "the background save has finished");
    await client.ok("SET", "key", "too late");
    await server.stop("SIGKILL");
    expect(await valueAfterRestart(server.dir)).toBe("value");
  });

  test("a save point triggers a background save", async () => {
    const { server } = await startWithKey({ save: "1 1" });
    const isSaved = async (): Promise<boolean> =>
      (await info(server.port, "persistence"))["rdb_changes_since_last_save"] === "0";
    await eventually(isSaved, "the save point has triggered a save");
    await server.stop("SIGKILL");
    expect(await valueAfterRestart(server.dir)).toBe("value");
  });

  test("keys that expired while the server was down are not loaded", async () => {
    const { server, client } = await startWithKey(SAVES);
    await client.ok("SET", "brief", "x", "PX", 60);
    await client.ok("SET", "long", "x", "EX", 1000);
    await server.stop();
    const endedAtMs = Date.now();
    await eventually(() => Date.now() > endedAtMs + 100, "the key has expired");
    const again = await (await startSlotmesh(scope, SAVES, { dir: server.dir })).connect();
    expect(await again.ask("DBSIZE")).toBe(2);
    expect(await again.ask("TTL", "long")).toBeGreaterThan(900);
  });

  test("SAVE fails and logs the error if dir was removed, and succeeds once dir exists again", async () => {
    const dir = join(tempDir(scope), "data");
    mkdirSync(dir);
    const { server, client } = await startWithKey({ "cluster-enabled": "no" }, dir);
    rmSync(dir, { recursive: true });
    expect(await client.ask("SAVE")).toBe("-ERR");
    await server.child.waitForOutput("Write error saving DB on disk: No such file or directory");
    mkdirSync(dir);
    await client.ok("SAVE");
    expect(existsSync(join(dir, "dump.rdb"))).toBe(true);
  });

  test.skipIf(!hasTmpfs)(
    "on a full disk, saves fail and keep the old RDB file, and shutdown requires FORCE",
    async () => {
      const dir = await smallDisk(scope, 1);
      const { server, client } = await startWithKey(SAVES, dir);
      await client.ok("SAVE");
      const old = readFileSync(join(dir, "dump.rdb"));
      const random = Array.from({ length: 2_000 }, () => crypto.getRandomValues(new Uint8Array(1000)));
      await client.mustAll(random.map((value, i) => ["SET", `key:${i}`, value]));
      expect(await client.ask("SAVE")).toBe("-ERR");
      await client.must("BGSAVE");
      const hasFailed = async (): Promise<boolean> =>
        (await info(server.port, "persistence"))["rdb_last_bgsave_status"] === "err";
      await eventually(hasFailed, "the background save fails");
      expect(await client.ask("SET", "a", "b")).toMatch(/^-MISCONF /);
      expect(await client.ask("SHUTDOWN")).toBe("-ERR Errors trying to SHUTDOWN. Check logs.");
      await server.child.waitForOutput("No space left on device");
      expect(readFileSync(join(dir, "dump.rdb")).equals(old)).toBe(true);
      expect(readdirSync(dir).filter((name) => name.includes("tmp"))).toEqual([]);
      expect(await client.ask("GET", "key")).toBe("value");
      client.write("SHUTDOWN FORCE\r\n");
      expect((await server.child.exited).code).toBe(0);
      expect(readFileSync(join(dir, "dump.rdb")).equals(old)).toBe(true);
    },
  );
});

describe("slotmesh cluster --dir", () => {
  async function start(ports: readonly number[], dir: string, replicas = 1): Promise<Child> {
    const masters = ports.length / (1 + replicas);
    const shape = ["--masters", String(masters), "--replicas", String(replicas)];
    const args = ["cluster", ...shape, "--port", String(ports[0]), "--dir", dir];
    // Avoid replication PINGs. A master and its replica stop at the same time, so the replica could miss a
    // PING. Their offsets would then differ.
    args.push("--repl-ping-replica-period", "3600");
    const child = spawn(scope, [process.execPath, MAIN, ...args], { cwd: ROOT, group: true });
    await child.waitForOutput("ready in", 60_000);
    return child;
  }

  test("after Ctrl-C and a restart, masters and replicas have all keys without a full sync", async () => {
    const dir = tempDir(scope);
    const nodeCount = repetitions(2, 6);
    const firstPort = await freePortRun(nodeCount);
    const ports = Array.from({ length: nodeCount }, (_, i) => firstPort + i);
    const sizes = async (): Promise<number[]> =>
      await Promise.all(ports.map(async (port) => Number(await redisCli(["-p", port, "dbsize"]))));
    const first = await start(ports, dir);
    const sets = Array.from({ length: 300 }, (_, i) => `set key:${i} value:${i}`);
    await redisCli(["-c", "-p", ports[0]!], { stdin: `${sets.join("\n")}\n` });
    const sum = (counts: number[]): number => counts.reduce((total, count) => total + count, 0);
    await eventually(async () => sum(await sizes()) === 600, "replicas have all keys");
    const before = await sizes();
    expect((await first.stop("SIGINT")).code).toBe(0);
    const second = await start(ports, dir);
    await second.waitForOutput("restarted the existing cluster");
    expect(await sizes()).toEqual(before);
    const gets = Array.from({ length: 300 }, (_, i) => `get key:${i}`);
    const values = await redisCli(["-c", "-p", ports[0]!], { stdin: `${gets.join("\n")}\n` });
    for (let i = 0; i < 300; i++) expect(values).toContain(`value:${i}\n`);
    const stats = await Promise.all(ports.map((port) => info(port, "stats")));
    expect(stats.map((each) => each["sync_full"])).toEqual(ports.map(() => "0"));
    expect((await second.stop("SIGINT")).code).toBe(0);
  });

  test("the cluster restarts with or without an external node, and drained nodes stay removed", async () => {
    const dir = tempDir(scope);
    const firstPort = await freePortRun(3);
    const ports = [firstPort, firstPort + 1, firstPort + 2];
    const first = await start(ports, dir, 0);
    const later = await startSlotmesh(scope, { "cluster-enabled": "yes" });
    await operate(firstPort, `add-node ${later.port}`);
    await operate(firstPort, `drain ${firstPort + 1}`);
    await operate(firstPort, `drain ${firstPort + 2}`); // the first drained node still lists this node in its nodes.conf
    await first.stop("SIGINT");
    const second = await start(ports, dir, 0);
    await second.waitForOutput(`${later.port}  -        master  slots`);
    await second.waitForOutput(/removed from the cluster[^]*removed from the cluster/);
    await second.waitForOutput("all 16384 slots served");
    await second.stop("SIGINT");
    await later.child.stop("SIGTERM");
    const third = await start(ports, dir, 0);
    await third.waitForOutput(`without 127.0.0.1:${later.port}`);
    expect((await third.stop("SIGINT")).code).toBe(0);
  });
});

describe("embedded servers", () => {
  test("startServer persists data in dir, and saves nothing without dir", async () => {
    const dir = tempDir(scope);
    const first = await startServer({ dir });
    await redisCli(["-p", first.port, "set", "key", "value"]);
    await first.stop();
    const second = await startServer({ dir });
    expect(await redisCli(["-p", second.port, "get", "key"])).toBe("value\n");
    await second.stop();
    const brief = await startServer();
    expect(await redisCli(["-p", brief.port, "config", "get", "save"])).toBe("save\n\n");
    await brief.stop();
    expect(existsSync(brief.dir)).toBe(false);
  });

  test("two servers cannot use the same RDB file", async () => {
    const dir = tempDir(scope);
    const config = { "cluster-enabled": false };
    const first = await startServer({ dir, config });
    await expect(startServer({ dir, config })).rejects.toThrow(
      /cannot use .*dump\.rdb: the file is in use by another node/,
    );
    const other = await startServer({ dir, config: { ...config, save: "" } });
    await expect(redisCli(["-e", "-p", other.port, "save"])).rejects.toThrow();
    await first.stop();
    expect(await redisCli(["-p", other.port, "save"])).toBe("OK\n");
    await other.stop();
    await (await startServer({ dir, config })).stop();
  });

  test("two servers cannot use the same append-only file", async () => {
    const dir = tempDir(scope);
    const config = { "cluster-enabled": false, appendonly: true, save: "" };
    const first = await startServer({ dir, config });
    await expect(startServer({ dir, config })).rejects.toThrow(
      /appendonly\.aof: the file is in use by another node/,
    );
    const other = await startServer({ dir, config: { ...config, appendonly: false } });
    const turnOn = ["-e", "-p", other.port, "config", "set", "appendonly", "yes"];
    await expect(redisCli(turnOn)).rejects.toThrow();
    await first.stop();
    expect(await redisCli(turnOn)).toBe("OK\n");
    await other.stop();
  });

  test("startServer reports why the RDB file cannot be loaded", async () => {
    const dir = tempDir(scope);
    await Bun.write(join(dir, "dump.rdb"), "REDIS0010");
    await expect(startServer({ dir })).rejects.toThrow(
      /Fatal error loading the DB from .*dump\.rdb: unexpected end of file/,
    );
  });

  test("stop() rejects if the final save fails, but still stops the server", async () => {
    const dir = tempDir(scope);
    const server = await startServer({ dir });
    await redisCli(["-p", server.port, "set", "key", "value"]);
    mkdirSync(join(dir, "dump.rdb", "x"), { recursive: true });
    await expect(server.stop()).rejects.toThrow(/could not be saved/);
    await expect(redisCli(["-p", server.port, "ping"])).rejects.toThrow();
  });

  test("startCluster restores its keys from dir, even on different ports", async () => {
    const dir = tempDir(scope);
    const options = { masters: repetitions(2, 3), replicas: 1, dir };
    const count = repetitions(6, 30);
    const first = await startCluster(options);
    for (let i = 0; i < count; i++) await redisCli(["-c", "-p", first.ports[0]!, "set", `key:${i}`, i]);
    await first.stop();
    const second = await startCluster(options);
    try {
      for (let i = 0; i < count; i++)
        expect(await redisCli(["-c", "-p", second.ports[0]!, "get", `key:${i}`])).toBe(`${i}\n`);
      const sizes = await Promise.all(
        second.nodes.map(async ({ port }) => Number(await redisCli(["-p", port, "dbsize"]))),
      );
      expect(sizes.reduce((sum, size) => sum + size, 0)).toBe(2 * count);
    } finally {
      await second.stop();
    }
  });
});
