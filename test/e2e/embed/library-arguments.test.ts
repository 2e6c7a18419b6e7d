// Passes invalid options and arguments to the library, as untyped JavaScript callers can. Each error and
// warning must name the mistake.
import { afterAll, beforeAll, describe, expect, spyOn, test } from "bun:test";
import { readdirSync, rmSync, writeFileSync } from "node:fs";
import {
  type EmbeddedCluster,
  startCluster,
  StartError,
  startSentinels,
  startServer,
} from "../../../src/embed/index.ts";
import { fileScope } from "../../support/cleanup.ts";
import { ask, Client } from "../../support/client.ts";
import { freePortRun } from "../../support/ports.ts";
import { tempDir } from "../../support/temp.ts";

const dir = tempDir(fileScope());
writeFileSync(`${dir}/file`, "");
writeFileSync(`${dir}/port.conf`, "port 6379\n");

/** Calls a function without type checking. */
const call = (method: (...args: never[]) => unknown, ...args: readonly unknown[]): unknown =>
  Reflect.apply(method, undefined, args);

async function expectStartError(start: unknown, message: string): Promise<void> {
  const outcome = await (start as ReturnType<typeof startServer>).then(
    (started) => started.stop(),
    (error: unknown) => error,
  );
  expect(outcome).toBeInstanceOf(StartError);
  expect((outcome as Error).message).toContain(message);
}

/** Returns what `work` writes to standard error. */
async function warningsOf(work: () => unknown): Promise<string> {
  using write = spyOn(process.stderr, "write").mockReturnValue(true);
  await work();
  return write.mock.calls.map(([text]) => text).join("");
}

const starts = { startCluster, startSentinels, startServer };
const SMALL = { masters: 1, replicas: 0 };
const SMALL_SET = { ...SMALL, sentinels: 1 };

test.each<[keyof typeof starts, unknown, string]>([
  ["startCluster", { masters: "3" }, 'not "3"'],
  ["startCluster", { dir: `${dir}/file/sub` }, `${dir}/file/sub`],
  ["startServer", { port: 70_000 }, "port must be a whole number from 1 to 65535, not 70000"],
  ["startServer", { dir: 1 }, "dir must be a string, not 1"],
  ["startServer", { dir: `${dir}/file` }, `${dir}/file`],
  ["startServer", { config: "redis.conf" }, 'config must be an object, not "redis.conf"'],
  ["startServer", { config: { save: null } }, "config.save must be"],
  ["startServer", { config: { save: [[60, 1]] } }, "config.save must be"],
  ["startServer", { config: { DIR: dir } }, "config.dir: use the option 'dir'"],
  ["startSentinels", { config: { dir } }, "a temporary directory"],
  ["startServer", { nativeClients: "bypass" }, "list it in 'realServers'"],
  ["startCluster", { dataDir: dir }, "did you mean 'dir'?"],
  ["startServer", { password: "x" }, "set config.requirepass"],
  ["startCluster", { requirepass: "x" }, "set config.requirepass"],
  ["startSentinels", { downAfterMs: 0.5 }, "downAfterMs must be a whole number"],
])("%s(%j)", (name, options, message) => expectStartError(call(starts[name], options), message));

test.each<[keyof typeof starts, unknown, string]>([
  ["startServer", { host: "127.0.0.1" }, "startServer ignores the unknown option 'host'"],
  ["startServer", { maxmemory: "1gb" }, "'maxmemory' is a directive and belongs in config"],
  ["startServer", { masters: 3 }, "its options are port, dir, config, users, tls, timeoutMs, onCrash"],
  ["startServer", 3, "the options of startServer must be an object, not 3"],
  ["startServer", { timeoutMs: NaN }, "timeoutMs must be a number, not NaN"],
  ["startServer", { onCrash: true, config: false }, "onCrash must be a function, not true"],
  ["startServer", { config: new Map() }, "config must be an object, not a Map"],
  ["startServer", { config: { daemonize: true } }, "'daemonize' has no effect"],
  ["startCluster", { masters: 1, replica: 1 }, "did you mean 'replicas'?"],
  ["startCluster", { masters: 1, config: { supervised: "auto" } }, "'supervised' has no effect"],
  ["startSentinels", { sentinels: 1, replicas: 0, master: 1 }, "did you mean 'masters'?"],
  ["startServer", { password: "x", config: { requirepass: "x" } }, "only config.requirepass"],
  ["startServer", { username: "app" }, "the option 'users'"],
  ["startServer", { timeout: 5000 }, "the option 'timeoutMs'"],
  ["startServer", { Port: 1 }, "did you mean 'port'?"],
  ["startServer", { maxmemoryPolicy: "allkeys-lru" }, "'maxmemory-policy' is a directive"],
  ["startServer", { replicas: 1 }, "it belongs to startCluster and startSentinels"],
  ["startServer", { config: { port: 18_501 } }, "config.port: use the option 'port'"],
  ["startServer", { dir: `${dir}/used`, config: { DIR: dir } }, "config.DIR: use the option 'dir'"],
  [
    "startServer",
    { config: { include: `${dir}/port.conf` } },
    "included file is ignored: use the option 'port'",
  ],
  ["startServer", { config: { "io-threads": 4 } }, "'io-threads' has no effect"],
  ["startServer", { config: { loadmodule: "rejson.so" } }, "'loadmodule' is ignored"],
  ["startServer", { config: { "set-proc-title": false } }, "'set-proc-title' has no effect"],
  ["startServer", { config: { requirepass: "a" }, users: { default: "on >b" } }, "requirepass has no effect"],
  ["startCluster", { ...SMALL, nodeTimeout: 1 }, "'cluster-node-timeout' is a directive"],
  ["startCluster", { ...SMALL, config: { port: 18_501 } }, "config.port: use the option 'port'"],
  ["startCluster", { ...SMALL, config: { "cluster-enabled": "no" } }, "use startServer or startSentinels"],
  ["startCluster", { ...SMALL, config: { databases: 4 } }, "only database 0"],
  ["startCluster", { ...SMALL, config: { masteruser: "a" }, users: { default: "off" } }, "config.masterauth"],
  ["startSentinels", { ...SMALL_SET, config: { "cluster-enabled": true } }, "use startCluster"],
  ["startSentinels", { ...SMALL_SET, config: { "cluster-node-timeout": 99 } }, "the option 'downAfterMs'"],
])("%s(%j) starts with one warning", async (name, options, message) => {
  const warnings = await warningsOf(async () => {
    await ((await call(starts[name], options)) as EmbeddedCluster).stop();
  });
  expect(warnings.split("\n")).toEqual([expect.stringContaining(message), ""]);
});

test("directives that agree with the options cause no warning", async () => {
  const [port, own] = [await freePortRun(1), tempDir(fileScope())];
  const config = { port, dir: own, "cluster-enabled": "yes", requirepass: "secret" };
  const start = async (): Promise<void> => (await startCluster({ ...SMALL, port, dir: own, config })).stop();
  expect(await warningsOf(start)).toBe("");
});

test("a directory that contains a cluster of another shape causes a warning", async () => {
  const own = tempDir(fileScope());
  const start = (masters: number, replicas: number): Promise<string> =>
    warningsOf(async () => (await startCluster({ masters, replicas, dir: own })).stop());
  expect([await start(2, 0), await start(2, 0)]).toEqual(["", ""]);
  expect(await start(1, 1)).toContain(
    "ignores 'masters' and 'replicas', because 'dir' contains a cluster with 2",
  );
});

test("pidfile is accepted, and no file is written", async () => {
  const warnings = await warningsOf(async () => {
    await using server = await startServer({ config: { pidfile: "x.pid" } });
    expect(await ask(server, "CONFIG", "GET", "pidfile")).toEqual(["pidfile", "x.pid"]);
    expect(readdirSync(server.dir)).not.toContain("x.pid");
  });
  expect(warnings).toContain("'pidfile' has no effect");
});

test.each(Object.entries(starts))(
  "%s reports a missing temporary directory by its path",
  async (_, start) => {
    const before = process.env["TMPDIR"];
    process.env["TMPDIR"] = `${dir}/missing`;
    try {
      await expectStartError(start(), `${dir}/missing: No such file or directory`);
    } finally {
      if (before === undefined) delete process.env["TMPDIR"];
      else process.env["TMPDIR"] = before;
    }
  },
);

test("numeric strings, as from environment variables, and null or undefined options are accepted", async () => {
  const port = await freePortRun(2);
  const options = { masters: 1, port: String(port), timeoutMs: "30000", dir: undefined, onCrash: null };
  await using cluster = (await call(startCluster, {
    ...options,
    config: { requirepass: undefined },
  })) as EmbeddedCluster;
  expect(cluster.ports).toEqual([port, port + 1]);
  expect(await ask({ port }, "PING")).toBe("PONG");
  await cluster.until("ok", Infinity);
});

test("addNode, restart and reset report the path of a directory that they cannot create", async () => {
  const own = tempDir(fileScope());
  await using cluster = await startCluster({ masters: 1, replicas: 0, dir: own });
  const node = cluster.ownerOf("key");
  writeFileSync(`${own}/node-2`, "");
  await expect(cluster.addNode()).rejects.toThrow(`cannot use ${own}/node-2`);
  await node.kill();
  rmSync(node.dir, { recursive: true });
  writeFileSync(node.dir, "");
  for (const method of [node.restart, cluster.reset])
    await expect(method()).rejects.toThrow(`cannot use ${node.dir}`);
});

describe("methods of a running cluster", () => {
  let cluster: EmbeddedCluster;

  beforeAll(async () => {
    cluster = await startCluster({ masters: 1, replicas: 0 });
  });

  afterAll(() => cluster.stop());

  test("asynchronous methods reject invalid arguments", async () => {
    const node = cluster.ownerOf("key");
    const slots = [{ start: 0, end: 1 }];
    const cases: [(...args: never[]) => unknown, unknown[], string][] = [
      [cluster.until, ["failover"], `"ok", "failed over", "resharded" or a function, not "failover"`],
      [cluster.until, [Promise.resolve(true)], "or a function, not a Promise"],
      [cluster.failover, [undefined], "replica must be one of cluster.nodes, not undefined"],
      [cluster.failover, [node.port], `replica must be one of cluster.nodes, not ${node.port}`],
      [cluster.fill, [], "count must be"],
      [cluster.fill, [-1], "not -1"],
      [cluster.fill, [1e10], "count must be a number from 0 to 4294967295"],
      [cluster.addNode, [{ replicaOf: node.id }], "replicaOf must be one of cluster.nodes"],
      [cluster.reshard, [{ slots }], "to must be one of cluster.nodes, not undefined"],
      [cluster.reshard, [{ slots: 100, to: node }], "slots must be an array"],
      [cluster.reshard, [{ slots: [1], to: node }], "slots[0] must be an object"],
      [cluster.reshard, [{ slots: [{ start: 5, end: 4 }], to: node }], "slots[0].end must be"],
      [cluster.clock.advance, ["1h"], 'not "1h"'],
      [node.restart, [{ keepData: "yes" }], "keepData must be a boolean"],
      [cluster.reset, [{ keepSetup: 1 }], "keepSetup must be a boolean"],
    ];
    for (const [method, args, message] of cases) await expect(call(method, ...args)).rejects.toThrow(message);
    expect(cluster.nodes).toHaveLength(1);
  });

  test("synchronous methods throw on invalid arguments", () => {
    const node = cluster.ownerOf("key");
    const cases: [(...args: never[]) => unknown, unknown[], string][] = [
      [
        cluster.partition,
        [node],
        `group 1 of partition must be an array such as [node], not the node on port ${node.port}`,
      ],
      [
        cluster.partition,
        [[node], ["client"]],
        'in group 2 of partition must be one of cluster.nodes, not "client"',
      ],
      [cluster.ownerOf, [42], "key must be a string or a Uint8Array, not 42"],
      [cluster.replicaOf, [], "key must be a string or a Uint8Array, not undefined"],
      [cluster.delay, [node, 50], "to must be one of cluster.nodes, not 50"],
      [cluster.delay, [node, node], "ms must be a number of 0 or more, not undefined"],
      [cluster.drop, [null], "rate must be"],
      [node.failOn, ["get"], 'the options of failOn must be an object, not "get"'],
      [node.failOn, [{ command: "get" }], "error must be a string, not undefined"],
      [node.failOn, [{ error: "ERR no" }], "command must be a string, not undefined"],
      [node.failOn, [{ command: "get", error: "ERR no", key: ["a"] }], "key must be a string or a RegExp"],
      [node.slowOn, [{ command: "get" }], "ms must be"],
    ];
    for (const [method, args, message] of cases) expect(() => call(method, ...args)).toThrow(message);
  });

  test("methods warn about arguments that they can ignore", async () => {
    const node = cluster.ownerOf("key");
    const cases: [(...args: never[]) => unknown, unknown[], string][] = [
      [cluster.until, ["ok", { timeout: 1 }], "timeoutMs must be a number, not an object"],
      [node.slowOn, [{ command: "get", ms: 1, time: 1 }], "did you mean 'times'?"],
      [node.failOn, [{ command: "get", error: "ERR no", title: "", ms: 1 }], "unknown option 'ms'"],
      [node.restart, [{ keepdata: true }], "did you mean 'keepData'?"],
      [node.restart, [true], "the options of restart must be an object, not true"],
      [cluster.addNode, [{ replicaof: node }], "did you mean 'replicaOf'?"],
      [cluster.reset, [{ keepsetup: true }], "did you mean 'keepSetup'?"],
      [cluster.reset, ["OK"], 'the options of reset must be an object, not "OK"'],
    ];
    for (const [method, args, message] of cases)
      expect(await warningsOf(() => call(method, ...args))).toContain(message);
  });

  test("until checks its condition even if the timeout is negative", async () => {
    await cluster.until(() => true, -1);
    await expect(cluster.until(() => false, -1)).rejects.toThrow("timed out after 0 ms");
  });

  test("restart and reset can be used as test hooks, which the runner calls with its context", async () => {
    class TestContext {
      readonly name = "a test";
    }
    const node = cluster.ownerOf("key");
    for (const hook of [node.restart, cluster.reset]) {
      // Runners look for a `done` parameter or for fixture names.
      expect([hook.length, /\((.*?)\)/s.exec(String(hook))![1]]).toEqual([0, ""]);
      for (const context of [new TestContext(), () => {}, {}, null])
        expect(await warningsOf(() => call(hook, context))).toBe("");
    }
    expect(await ask(node, "PING")).toBe("PONG");
  });

  test("the error of failOn reaches the client as UTF-8", async () => {
    const node = cluster.ownerOf("key");
    node.failOn({ command: "ping", error: "ERR ключ", times: 1 });
    const client = await Client.open(node.port);
    const { raw } = await client.reply("PING");
    client.close();
    expect(raw.toString()).toBe("-ERR ключ\r\n");
  });
});
