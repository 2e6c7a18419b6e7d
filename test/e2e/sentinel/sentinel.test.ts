// Tests Sentinel with real processes. Each sentinel and each monitored server is either slotmesh or
// redis-server. In each tested combination, a dead master must be failed over, all sentinels must agree, and
// the old master must rejoin as a replica.
import { describe, expect, test } from "bun:test";
import { chmodSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileScope, type Scope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { DEFAULT_WAIT_MS, eventually } from "../../support/eventually.ts";
import { repetitions, variants } from "../../support/repetitions.ts";
import { replicationInfo } from "../../support/replication/replication.ts";
import { plain } from "../../support/resp.ts";
import { type Server, startSlotmesh, startRedis7 } from "../../support/servers.ts";
import {
  killMaster,
  type Implementation,
  MASTER,
  masterPort,
  SENTINEL_TIMEOUT_MS,
  replaceMaster,
  shortenTilt,
  startReplicated,
  startSentinel,
  untilSwitched,
  watch,
} from "../../support/replication/sentinels.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
/** The monitored servers where only the sentinels matter. redis-server needs less CPU time to start. */
const SERVER = repetitions<Implementation>("redis", "slotmesh");

/** Shortens the sentinels' timer periods. This speeds up the test without changing their decisions. */
async function shortenPeriods(sentinels: readonly Server[]): Promise<void> {
  for (const sentinel of sentinels) {
    const client = await sentinel.connect();
    await client.ok("SENTINEL", "DEBUG", "publish-period", 300, "info-period", 500, "ask-period", 300);
    client.close();
  }
}

/** Restarts a killed server on the same port and with the same data directory. */
function restart(server: Server, implementation: Implementation): Promise<Server> {
  const { port, dir } = server;
  return implementation === "redis"
    ? startRedis7(scope, {}, { port, dir })
    : startSlotmesh(scope, { "cluster-enabled": "no" }, { port, dir });
}

/**
 * Polls `check` until it returns true. Each attempt opens a new connection, because a sentinel disconnects a
 * server's clients whenever it reconfigures the server.
 */
async function untilTrue(server: Server, check: (client: Client) => Promise<boolean>): Promise<void> {
  await eventually(
    async () => {
      const client = await Client.open(server.port);
      try {
        return await check(client);
      } finally {
        client.close();
      }
    },
    SENTINEL_TIMEOUT_MS,
    `${server.name}: ${check.toString()}`,
  );
}

const GROUPS: readonly (readonly [sentinels: readonly Implementation[], servers: readonly Implementation[]])[] = [
  [["slotmesh", "slotmesh", "slotmesh"], ["slotmesh", "slotmesh"]],
  [["slotmesh", "slotmesh", "slotmesh"], ["redis", "slotmesh", "redis"]],
  [["slotmesh", "redis", "redis"], ["slotmesh", "redis"]],
  [["slotmesh", "slotmesh", "redis"], ["redis", "redis"]],
  [["redis", "redis", "redis"], ["slotmesh", "slotmesh"]],
]; // prettier-ignore

describe.each(variants(GROUPS, 2))("sentinels %p monitoring servers %p", (sentinelKinds, serverKinds) => {
  test.concurrent(
    "fail over a master after kill -9, and the master rejoins as a replica",
    async () => {
      const servers = await startReplicated(scope, serverKinds);
      const sentinels = await watch(scope, servers, sentinelKinds);
      await shortenPeriods(sentinels);
      const [old] = servers;
      const writer = await old!.connect();
      await writer.ok("SET", "key", "value");
      await writer.must("WAIT", serverKinds.length - 1, DEFAULT_WAIT_MS);
      const port = await replaceMaster(sentinels, old!);
      const promoted = servers.find((server) => server.port === port)!;
      await untilTrue(promoted, async (client) => (await client.ask("GET", "key")) === "value");
      await untilTrue(promoted, async (client) => (await client.ask("SET", "key", "newer")) === "OK");
      const restarted = await restart(old!, serverKinds[0]!);
      await untilTrue(
        restarted,
        async (client) => (await replicationInfo(client)).get("master_port") === String(port),
      );
      await untilTrue(restarted, async (client) => (await client.ask("GET", "key")) === "newer");
      for (const server of [...servers.slice(1), restarted, ...sentinels]) await server.stop();
    },
    210_000,
  );
});

test("a sentinel that crashes during a failover restarts with the same ID, and fails over on request", async () => {
  const [master, replica] = await startReplicated(scope, [SERVER, SERVER]);
  const [sentinel] = await watch(scope, [master!, replica!], ["slotmesh"]);
  const { child, port, dir } = sentinel!;
  const client = await sentinel!.connect();
  const id = await client.text("SENTINEL", "MYID");
  await shortenTilt([sentinel!]);
  await client.ok("SENTINEL", "SIMULATE-FAILURE", "crash-after-election");
  // The command is refused until the sentinel has recent INFO from the replica.
  await eventually(async () => {
    await client.ask("SENTINEL", "FAILOVER", MASTER).catch(() => {}); // the sentinel may crash before it replies
    return !child.isRunning;
  }, "the sentinel crashes");

  const file = readFileSync(join(dir, "server.conf"), "utf8").split("\n");
  const restarted = await startSentinel(scope, "slotmesh", file, { port, dir });
  await shortenTilt([restarted]);
  const [operator, subscriber] = [await restarted.connect(), await restarted.connect()];
  expect(await operator.text("SENTINEL", "MYID")).toBe(id);
  await subscriber.must("SUBSCRIBE", "+switch-master");
  await eventually(async () => (await operator.ask("SENTINEL", "FAILOVER", MASTER)) === "OK");
  expect(await untilSwitched([restarted], master!.port)).toBe(replica!.port);
  const text = `${MASTER} 127.0.0.1 ${master!.port} 127.0.0.1 ${replica!.port}`;
  expect(plain((await subscriber.read()).value)).toEqual(["message", "+switch-master", text]);
});

test("a sentinel writes its deleted configuration file again, for its owner only", async () => {
  const sentinel = await startSentinel(scope, "slotmesh", []);
  const id = await (await sentinel.connect()).text("SENTINEL", "MYID");
  const path = join(sentinel.dir, "server.conf");
  rmSync(path);
  await eventually(() => readFileSync(path, "utf8").includes(`sentinel myid ${id}`));
  expect(statSync(path).mode & 0o77).toBe(0);
});

/** Creates a shell script that records its arguments and fails on its first `failures` runs. */
function writeScript(into: Scope, failures: number): { readonly path: string; calls(): readonly string[] } {
  const dir = tempDir(into);
  const path = join(dir, "script.sh");
  const log = join(dir, "calls");
  writeFileSync(log, "");
  writeFileSync(path, `#!/bin/sh\necho "$@" >> ${log}\n[ "$(wc -l < ${log})" -gt ${failures} ] || exit 1\n`);
  chmodSync(path, 0o755);
  return { path, calls: () => readFileSync(log, "utf8").split("\n").filter(Boolean) };
}

test("SENTINEL FAILOVER and RESET fail while the configuration file cannot be written", async () => {
  const servers = await startReplicated(scope, [SERVER, SERVER]);
  const [sentinel] = await watch(scope, servers, ["slotmesh"]);
  const client = await sentinel!.connect();
  const file = /config_file:(.*)/.exec(await client.text("INFO", "server"))![1]!;
  rmSync(file);
  mkdirSync(file);
  const failOver = async (): Promise<string> =>
    String(await client.must("SENTINEL", "FAILOVER", MASTER).catch(String));
  const reply = await eventually(() => failOver().then((text) => !text.includes("NOGOODSLAVE") && text));
  expect(reply).toContain("Failed to save");
  expect(await masterPort(client)).toBe(servers[0]!.port);
  await expect(client.must("SENTINEL", "RESET", "*")).rejects.toThrow("Failed to save");
});

test("notification and client-reconfig scripts receive events and the new master, and are retried on failure", async () => {
  const servers = await startReplicated(scope, [SERVER, SERVER]);
  const notification = writeScript(scope, 0);
  const reconfig = writeScript(scope, 2);
  const [sentinel] = await watch(scope, servers, ["slotmesh"], {
    lines: [
      `sentinel notification-script ${MASTER} ${notification.path}`,
      `sentinel client-reconfig-script ${MASTER} ${reconfig.path}`,
    ],
  });
  const client = await sentinel!.connect();
  await client.ok("SENTINEL", "DEBUG", "script-retry-delay", 200);
  const [old, promoted] = servers;
  await killMaster([sentinel!], old!);
  await eventually(() => reconfig.calls().length === 3, SENTINEL_TIMEOUT_MS, "the third attempt has run");
  const call = `${MASTER} leader start 127.0.0.1 ${old!.port} 127.0.0.1 ${promoted!.port}`;
  expect(reconfig.calls()).toEqual([call, call, call]);
  expect(await masterPort(client)).toBe(promoted!.port);
  await eventually(
    async () => ((await client.ask("SENTINEL", "PENDING-SCRIPTS")) as unknown[]).length === 0,
    "no script is pending",
  );
  const events = notification.calls().map((line) => line.split(" ")[0]);
  for (const event of [
    "+monitor",
    "+sdown",
    "+odown",
    "+try-failover",
    "+elected-leader",
    "+promoted-slave",
    "+switch-master",
  ])
    expect(events).toContain(event);
  expect(events).not.toContain("+slave"); // only warning-level events run the script
});
