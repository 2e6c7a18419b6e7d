// Runs the proxy with real servers, sentinels and client libraries, mostly under failures.
import { expect, test } from "bun:test";
import { chmodSync, readFileSync, renameSync, rmSync, symlinkSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Redis } from "ioredis";
import { createClient } from "redis";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { shortenNodeTimeout, startCluster } from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { exchange } from "../../support/connections/half-close.ts";
import { tagsFor } from "../../support/load/slots.ts";
import { hasNutcracker, restartNutcracker, startNutcracker } from "../../support/proxy/nutcracker.ts";
import { freePort } from "../../support/ports.ts";
import { run } from "../../support/process.ts";
import { serverLines, startProxy } from "../../support/proxy/proxy.ts";
import { repetitions } from "../../support/repetitions.ts";
import { killMaster, MASTER, startReplicated, watch } from "../../support/replication/sentinels.ts";
import { tempDir } from "../../support/temp.ts";
import { printable } from "../../support/resp.ts";
import { redisCli, ROOT, startRedis } from "../../support/servers.ts";

const scope = fileScope();
/** Pause between writes, so that the load does not starve the servers of CPU time. */
const PACE_MS = repetitions(10, 2);

/**
 * Returns one key per shard. Finds the keys by writing through the proxy on `port` and checking which shard
 * receives each key.
 */
async function keysOf(shards: readonly { readonly port: number }[], port: number): Promise<string[]> {
  const client = await Client.open(port);
  const keys: string[] = [];
  for (let n = 0; keys.filter(Boolean).length < shards.length; n++) {
    const key = `probe${n}`;
    await client.ok("SET", key, 1);
    for (const [i, shard] of shards.entries()) {
      if (keys[i] !== undefined) continue;
      const direct = await Client.open(shard.port);
      if ((await direct.ask("EXISTS", key)) === 1) keys[i] = key;
      direct.close();
    }
  }
  client.close();
  return keys;
}

test("requests to a dead shard fail at once, and the proxy reconnects when the shard restarts", async () => {
  const shards = await Promise.all([0, 1].map(() => startRedis(scope)));
  const proxy = await startProxy(scope, { servers: serverLines(shards) });
  const keys = await keysOf(shards, proxy.port);
  const client = await proxy.connect();
  const { port, dir } = shards[0]!;
  await shards[0]!.stop("SIGKILL");
  const refused = await client.reply("GET", keys[0]!);
  expect(JSON.stringify(refused.value)).toContain("shard-0");
  expect(await client.ask("GET", keys[1]!)).toBe("1");
  const mixed = await client.reply("MGET", ...keys);
  expect(JSON.stringify(mixed.value)).toContain("shard-0");
  const sha = await client.text("SCRIPT", "LOAD", "return redis.call('get', KEYS[1])");
  expect(await client.ask("SCRIPT", "EXISTS", sha)).toEqual([1]);
  expect(await client.ask("EVALSHA", sha, 1, keys[1]!)).toBe("1");
  await startRedis(scope, {}, { port, dir });
  await eventually(
    async () => (await client.reply("GET", keys[0]!)).value.kind === "null",
    "the shard replies again",
  );
});

test("the proxy reloads a changed configuration file without disconnecting clients", async () => {
  const shards = await Promise.all([0, 1].map(() => startRedis(scope)));
  const proxy = await startProxy(scope, { servers: serverLines(shards.slice(0, 1)) });
  const client = await proxy.connect();
  await client.ok("SET", "key", "at the first");
  // Twemproxy survives these signals, so the proxy must too.
  for (const signal of ["SIGUSR1", "SIGUSR2", "SIGTTIN", "SIGTTOU"] as const) proxy.child.kill(signal);
  proxy.child.kill("SIGHUP");
  await proxy.child.waitForOutput("Configuration reloaded");
  const text = readFileSync(proxy.file, "utf8");
  writeFileSync(proxy.file, text.replace("servers:", "serverz:"));
  await proxy.child.waitForOutput("did you mean 'servers'?");
  expect(await client.ask("GET", "key")).toBe("at the first");
  // A symlink loop makes even `stat` fail.
  rmSync(proxy.file);
  symlinkSync(proxy.file, proxy.file);
  await proxy.child.waitForOutput("Too many levels of symbolic links");
  expect(await client.ask("GET", "key")).toBe("at the first");
  rmSync(proxy.file);
  expect((await run(["mkfifo", proxy.file])).code).toBe(0); // opening the FIFO would block forever
  await proxy.child.waitForOutput("Not a regular file");
  expect(await client.ask("GET", "key")).toBe("at the first");
  // Replace the file by renaming, always with the same modification time.
  const replaceBy = (content: string): void => {
    const next = `${proxy.file}.next`;
    writeFileSync(next, content);
    utimesSync(next, 1, 1);
    renameSync(next, proxy.file);
  };
  replaceBy(text.replace(String(shards[0]!.port), String(shards[1]!.port)));
  await eventually(async () => (await client.ask("GET", "key")) === null, "the second shard replies");
  replaceBy(text);
  await eventually(async () => (await client.ask("GET", "key")) !== null, "the first shard replies again");
});

test("the stats port serves statistics and a health check", async () => {
  const shards = await Promise.all([0, 1].map(() => startRedis(scope)));
  const statsPort = await freePort();
  const proxy = await startProxy(scope, { stats_port: statsPort, servers: serverLines(shards) });
  const client = await proxy.connect();
  await client.ok("MSET", ..."abcdefgh".split("").flatMap((key) => [key, 1]));
  const raw = await Client.open(statsPort); // Twemproxy's convention: the client sends no request
  const numbers = JSON.parse((await raw.untilClosed()).toString()) as Record<string, Record<string, unknown>>;
  expect(numbers["curr_connections"]).toBe(1 as never);
  expect(numbers["pool"]?.["shard-0"]).toMatchObject({ server_connections: 1, server_eof: 0, out_queue: 0 });
  expect(raw.received.toString()).toEndWith("}\n");
  for (const [request, ending] of [
    ["", /^\{.*\}\n$/],
    ["GET / HTTP/1.0\r\n\r\n", /\r\n\r\n\{.*\}\n$/],
    ["GET /health?probe=1 HTTP/1.0\r\n\r\n", /\r\n\r\n\{"status":"ok"/],
    ["HEAD /health HTTP/1.0\r\n\r\n", /^HTTP\/1.1 200 OK\r\n[^{]*\r\n\r\n$/],
  ] as const) {
    // If no request arrives within 100 ms, the proxy assumes that the client will send none. A busy machine
    // can delay the request that long, so retry.
    await eventually(
      async () => ending.test(await exchange(statsPort, request)),
      `the response to '${request}'`,
    );
  }
  // A busy machine can also delay a shard's PONG beyond the 500 ms of a health check.
  const health = (method = "GET") => fetch(`http://127.0.0.1:${statsPort}/health`, { method });
  const healthy = { status: "ok", shards: { "shard-0": true, "shard-1": true } };
  await eventually(async () => Bun.deepEquals(await (await health()).json(), healthy));
  await shards[0]!.stop("SIGKILL");
  await eventually(async () => (await health()).status === 200);
  await shards[1]!.stop("SIGKILL");
  for (const method of ["GET", "HEAD", "OPTIONS"])
    await eventually(async () => (await health(method)).status === 503, `${method} returns 503`);
});

test("ioredis, node-redis and redis-benchmark work as they do with a single server", async () => {
  const shards = await Promise.all([0, 1, 2].map(() => startRedis(scope)));
  const proxy = await startProxy(scope, { hash_tag: "{}", servers: serverLines(shards) });
  const first = new Redis(proxy.port, { lazyConnect: true });
  const second = createClient({ url: `redis://127.0.0.1:${proxy.port}`, RESP: 3 });
  scope.defer(() => first.disconnect());
  scope.defer(() => second.destroy());
  await Promise.all([first.connect(), second.connect()]);
  const names = Array.from({ length: 100 }, (_, i) => `name${i}`);
  await first.mset(new Map(names.map((name, i) => [name, String(i)])));
  expect(await second.mGet(names)).toEqual(names.map((_, i) => String(i)));
  expect(await second.del(names)).toBe(100);
  const results = await first.multi().set("{t}a", 1).incr("{t}a").exec();
  expect(results).toEqual([
    [null, "OK"],
    [null, 2],
  ]);
  await second.hSet("hash", { a: "1", b: "2" });
  expect({ ...(await second.hGetAll("hash")) }).toEqual({ a: "1", b: "2" });
  const keys = new Set<string>();
  for await (const found of second.scanIterator()) for (const key of found) keys.add(key);
  expect([...keys].toSorted()).toEqual(["hash", "{t}a"]);
  const bench = [
    "redis-benchmark",
    "-p",
    String(proxy.port),
    "-t",
    "set,get,mset",
    "-n",
    repetitions("500", "5000"),
    "-r",
    "1000",
    "-P",
    "16",
    "-q",
  ];
  const { code, output } = await run(bench);
  expect(code, output).toBe(0);
  expect(output).toContain("MSET (10 keys)");
});

test("cluster backend: clients without cluster support keep writing through resharding and a failover", async () => {
  const { servers, nodes } = await startCluster(scope, { ours: 3, redis: 3 }, 1);
  const proxy = await startProxy(scope, { cluster: [servers[0]!.address], read_from: "any" });
  const client = await proxy.connect();
  const masters = nodes.filter(({ flags }) => flags.includes("master"));
  const [from, to] = masters;
  const slotCount = repetitions(20, 250);
  // redis-cli migrates the source's lowest slots, so each of these slots gets a key.
  const firstSlot = Number(from!.slots[0]!.split("-")[0]);
  const keys = [
    ...tagsFor(Array.from({ length: slotCount }, (_, i) => firstSlot + i)).map((tag) => `{${tag}}`),
    ...Array.from({ length: repetitions(30, 200) }, (_, i) => `key${i}`),
  ];
  await client.ok("MSET", ...keys.flatMap((key) => [key, 0]));
  const load = { isOver: false };
  const errors: string[] = [];
  const writer = (async () => {
    const own = await proxy.connect();
    for (let n = 1; !load.isOver; n++) {
      const reply = await own.reply("SET", keys[n % keys.length]!, n);
      if (reply.value.kind === "error") errors.push(reply.value.text);
      await Bun.sleep(PACE_MS);
    }
  })();
  const reshard = [
    "--cluster",
    "reshard",
    servers[0]!.address,
    "--cluster-from",
    from!.id,
    "--cluster-to",
    to!.id,
  ];
  await redisCli([...reshard, "--cluster-slots", slotCount, "--cluster-yes"], { timeoutMs: 80_000 });
  expect(errors).toEqual([]);
  const killed = servers.find(({ port }) => port === masters[2]!.port)!;
  await killed.stop("SIGKILL");
  await shortenNodeTimeout(servers);
  const canWriteAllSlots = async (): Promise<boolean> =>
    (await client.reply("MSET", ...keys.flatMap((key) => [key, 1]))).value.kind !== "error";
  await eventually(canWriteAllSlots, "all slots accept writes again");
  load.isOver = true;
  await writer;
});

test("cluster backend: a shard channel's subscriber is disconnected when its slot moves, and subscribes on the new owner", async () => {
  const { servers, nodes } = await startCluster(scope, { redis: 3 }, 0);
  const proxy = await startProxy(scope, { cluster: [servers[0]!.address] });
  const [early, late, publisher] = await Promise.all([proxy.connect(), proxy.connect(), proxy.connect()]);
  const [from, to, other] = nodes;
  const slot = Number(from!.slots[0]!.split("-")[0]);
  const channels = ["a", "b"].map((name) => `{${tagsFor([slot])[0]}}${name}`);
  const hasSubscriber = async (channel: string): Promise<boolean> =>
    (await publisher.ask("SPUBLISH", channel, "message")) === 1;
  await early.must("SSUBSCRIBE", channels[0]!);
  expect(await hasSubscriber(channels[0]!)).toBe(true);
  await redisCli(["-p", to!.port, "cluster", "setslot", slot, "importing", from!.id]); // IMPORTING makes the SETSLOT NODE below bump the target's configEpoch
  for (const { port } of [to!, from!, other!])
    await redisCli(["-p", port, "cluster", "setslot", slot, "node", to!.id]);
  expect(printable((await late.reply("SSUBSCRIBE", channels[1]!)).raw)).toStartWith("*3");
  await early.closed;
  await late.must("SSUBSCRIBE", channels[0]!);
  for (const channel of channels) expect(await hasSubscriber(channel)).toBe(true);
});

test("cluster backend: SSUBSCRIBE fails while nodes disagree about the slot's owner, and succeeds once they agree", async () => {
  const { servers, nodes } = await startCluster(scope, { redis: 3 }, 0);
  const proxy = await startProxy(scope, { cluster: [servers[0]!.address] });
  const client = await proxy.connect();
  const [from, to] = nodes;
  const slot = Number(from!.slots[0]!.split("-")[0]);
  const [tag] = tagsFor([slot]);
  // Create a redirection loop: each of the two nodes names the other as the slot's owner.
  await redisCli(["-p", from!.port, "cluster", "setslot", slot, "node", to!.id]);
  expect(printable((await client.reply("SSUBSCRIBE", `{${tag}}a`)).raw)).toBe(
    "-ERR too many redirections: the cluster nodes disagree about the owner of this channel's slot\\r\\n",
  );
  const subscribed = client.reply("SSUBSCRIBE", `{${tag}}b`);
  await (await proxy.connect()).must("PING"); // after this round trip the proxy has read the SSUBSCRIBE
  await redisCli(["-p", from!.port, "cluster", "setslot", slot, "node", from!.id]);
  expect(printable((await subscribed).raw)).toStartWith("*3");
});

test("cluster backend: a transaction follows its keys during a key-by-key migration", async () => {
  const { servers, nodes } = await startCluster(scope, { ours: 2, redis: 1 }, 0);
  const proxy = await startProxy(scope, { cluster: [servers[0]!.address] });
  const client = await proxy.connect();
  const add = async (...keys: string[]): Promise<unknown> => {
    await client.ok("MULTI");
    for (const key of keys) await client.must("INCR", key);
    return (await client.reply("EXEC")).value;
  };
  for (const source of nodes) {
    const target = nodes[(nodes.indexOf(source) + 1) % nodes.length]!;
    const [from, to] = [await Client.open(source.port), await Client.open(target.port)];
    const slot = Number(source.slots[0]!.split("-")[0]);
    const [tag] = tagsFor([slot]);
    const keys = ["a", "b"].map((name) => `{${tag}}${name}`);
    await client.ok("MSET", ...keys.flatMap((key) => [key, 1]));
    await to.ok("CLUSTER", "SETSLOT", slot, "IMPORTING", source.id);
    await from.ok("CLUSTER", "SETSLOT", slot, "MIGRATING", target.id);
    await from.ok("MIGRATE", "127.0.0.1", target.port, keys[0]!, 0, 60_000);
    expect(await add(...keys)).toMatchObject({ kind: "error" });
    await from.ok("MIGRATE", "127.0.0.1", target.port, keys[1]!, 0, 60_000);
    // Both counters reach only 2, so the failed transaction above had no effect.
    expect(await add(...keys)).toMatchObject({ items: [{ text: "2" }, { text: "2" }] });
    from.close();
    to.close();
  }
});

test.skipIf(!hasNutcracker)(
  "after a Sentinel failover, docs/operators/sentinel/nutcracker.sh reconfigures Twemproxy and the slotmesh proxy finds the new master itself",
  async () => {
    const servers = await startReplicated(scope, ["redis", "redis"]);
    const other = await startRedis(scope);
    const line = `127.0.0.1:${servers[0]!.port}:1 ${MASTER}`;
    const twemproxy = await startNutcracker(scope, [{ servers: [line, `127.0.0.1:${other.port}:1 other`] }]);
    const script = join(tempDir(scope), "reconfigure.sh");
    const restart = `kill ${twemproxy.child.pid}`;
    const settings = `CONFIGURATION=${twemproxy.file} RESTART='${restart}'`;
    writeFileSync(script, `#!/bin/sh\n${settings} exec ${ROOT}docs/operators/sentinel/nutcracker.sh "$@"\n`);
    chmodSync(script, 0o755);
    const sentinels = await watch(scope, servers, ["slotmesh", "slotmesh", "redis"], {
      lines: [`sentinel client-reconfig-script ${MASTER} ${script}`],
    });
    const proxy = await startProxy(scope, {
      sentinels: sentinels.map(({ address }) => address),
      servers: [MASTER],
    });
    const client = await proxy.connect();
    await client.ok("SET", "key", "value");
    expect(await client.ask("GET", "key")).toBe("value");
    await killMaster(sentinels, servers[0]!);
    await twemproxy.child.exited; // the script's restart command only kills Twemproxy, so the test restarts it below
    const [port = 0] = twemproxy.ports;
    const again = await restartNutcracker(scope, twemproxy);
    const proxied = await Client.open(port);
    scope.defer(() => proxied.close());
    for (let i = 0; i < 20; i++) await proxied.ok("SET", `after${i}`, i);
    await eventually(
      async () => (await client.reply("SET", "key", "new")).value.kind === "simple",
      "the slotmesh proxy accepts writes",
    );
    await again.stop();
  },
  180_000,
);

test("several workers share the port, and a killed worker is replaced", async () => {
  const shards = await Promise.all([0, 1].map(() => startRedis(scope)));
  const statsPort = await freePort();
  const proxy = await startProxy(scope, { workers: 2, stats_port: statsPort, servers: serverLines(shards) });
  const pids = new Set<number>();
  let connections = 0;
  const probe = async (): Promise<void> => {
    const client = await Client.open(proxy.port);
    connections++;
    pids.add(Number(/^process_id:(\d+)/m.exec(await client.text("INFO"))?.[1]));
    client.close();
  };
  const haveSeen = (count: number) => async (): Promise<boolean> => {
    await probe();
    return pids.size === count;
  };
  await eventually(haveSeen(2), "two workers have replied");
  // The statistics leave out a worker that is slow to report.
  let stats: { total_connections?: number } = {};
  const includesAll = async (): Promise<boolean> => {
    stats = (await (await fetch(`http://127.0.0.1:${statsPort}`)).json()) as typeof stats;
    return stats.total_connections === connections;
  };
  await eventually(includesAll, "both workers are in the statistics");
  expect(stats).toMatchObject({ total_connections: connections, pool: { client_err: 0 } });
  const worker = [...pids].find((pid) => pid !== proxy.child.pid)!;
  process.kill(worker, "SIGKILL");
  await eventually(haveSeen(3), "a new worker has replied");
});
