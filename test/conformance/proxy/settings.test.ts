// Tests the settings of a proxy pool, which is one listener and its shards in the proxy's configuration file.
// Some tests also run Twemproxy with the same settings and compare the results.
import { expect, test } from "bun:test";
import { readFileSync, statSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { hasNutcracker, type PoolSettings, startNutcracker } from "../../support/proxy/nutcracker.ts";
import { shardsOf, startShard } from "../../support/proxy/numbered-shards.ts";
import { freePorts } from "../../support/ports.ts";
import { run } from "../../support/process.ts";
import { serverLines, startProxy } from "../../support/proxy/proxy.ts";
import { variants } from "../../support/repetitions.ts";
import { plain, printable } from "../../support/resp.ts";
import { SOCKET_RUNTIMES, TESTED_RUNTIME } from "../../support/install/runtimes.ts";
import { startRedis } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
/** Enough keys that every shard gets some. */
const KEYS = Array.from({ length: 100 }, (_, i) => `key${i}`);

/** Starts the slotmesh proxy and, if it is installed, Twemproxy. Returns their ports. */
async function startBothProxies(settings: PoolSettings): Promise<number[]> {
  const ours = await startProxy(scope, settings);
  if (!hasNutcracker) return [ours.port];
  const { ports } = await startNutcracker(scope, [settings]);
  return [ours.port, ...ports];
}

test("clients and shards can use Unix sockets", async () => {
  const dir = tempDir(scope);
  const shards = await Promise.all(
    [0, 1].map((i) => startRedis(scope, { unixsocket: join(dir, `${i}.sock`) })),
  );
  const listen = join(dir, "proxy.sock");
  const proxy = await startProxy(scope, {
    listen: `${listen} 0606`,
    servers: [0, 1].map((i) => `${join(dir, `${i}.sock`)}:1 shard-${i}`),
  });
  expect(statSync(listen).mode & 0o777).toBe(0o606);
  const open = async (): Promise<Client> => {
    const client = await Client.open(0, { path: listen });
    scope.defer(() => client.close());
    return client;
  };
  const [client, listener] = await Promise.all([open(), open()]);
  await client.ok("MSET", ...KEYS.flatMap((key) => [key, 1]));
  const sizes = await Promise.all(shards.map(async (shard) => (await shard.connect()).ask("DBSIZE")));
  expect(sizes).not.toContain(0);
  await listener.must("SUBSCRIBE", "channel");
  await eventually(
    async () => (await client.ask("PUBLISH", "channel", "message")) === 1,
    "the message reaches the subscriber",
  );
  // A killed proxy leaves its socket file behind. The next proxy must start anyway.
  await proxy.child.stop("SIGKILL");
  const next = await startProxy(scope, { listen, servers: serverLines(shards) });
  await (await open()).ok("SET", "key", 1);
  await next.child.stop("SIGTERM");
  expect(() => statSync(listen)).toThrow("ENOENT");
});

test.each(variants(["ketama", "modula"], 0))(
  "a failed shard is ejected, and its keys are rerouted as in Twemproxy until it returns (%s)",
  async (distribution) => {
    const ports = await freePorts(3);
    const stops = await Promise.all(ports.map((port, i) => startShard(scope, port, i)));
    const settings = {
      hash: "md5",
      distribution,
      auto_eject_hosts: true,
      server_failure_limit: 3,
      server_retry_timeout: 1000,
      servers: ports.map((port, i) => `127.0.0.1:${port}:${i + 1} shard-${i}`),
    };
    const proxies = await startBothProxies(settings);
    const { port: longRetryPort } = await startProxy(scope, { ...settings, server_retry_timeout: 3_600_000 });
    const keys = KEYS.map((key) => Buffer.from(key));
    const shardsPerProxy = (): Promise<number[][]> =>
      Promise.all([longRetryPort, ...proxies].map((port) => shardsOf(port, keys)));
    const [before = [], ...others] = await shardsPerProxy();
    expect(new Set(before)).toEqual(new Set([0, 1, 2]));
    for (const other of others) expect(other).toEqual(before);
    stops[2]!();
    const without = await eventually(async () => {
      const [ours, ...same] = await shardsPerProxy();
      return same.every((other) => Bun.deepEquals(other, ours)) && !ours!.some(Number.isNaN) && ours;
    }, "all proxies reroute the keys of the ejected shard to the same shards");
    expect(new Set(without)).toEqual(new Set([0, 1]));
    await startShard(scope, ports[2]!, 2);
    const areBack = async (): Promise<boolean> =>
      (await shardsPerProxy()).slice(1).every((other) => Bun.deepEquals(other, before));
    await eventually(areBack, "the keys are routed to the restarted shard again");
    expect(await shardsOf(longRetryPort, keys)).toEqual(without);
  },
);

test("channels of an ejected shard move to another shard", async () => {
  const shards = await Promise.all([0, 1].map(() => startRedis(scope)));
  const proxy = await startProxy(scope, {
    auto_eject_hosts: true,
    hash: "md5",
    servers: serverLines(shards),
  });
  const [listener, publisher] = await Promise.all([proxy.connect(), proxy.connect()]);
  const channels = KEYS.slice(0, 10);
  for (const channel of channels) await listener.must("SUBSCRIBE", channel);
  const reached = (): Promise<unknown[]> =>
    Promise.all(channels.map((channel) => publisher.ask("PUBLISH", channel, "message")));
  expect(new Set(await reached())).toEqual(new Set([1]));
  await shards[0]!.stop("SIGKILL");
  await listener.closed;
  await eventually(async () => (await reached()).every((count) => count === 0), "the shard is ejected");
  const again = await proxy.connect();
  for (const channel of channels) await again.must("SUBSCRIBE", channel);
  expect(new Set(await reached())).toEqual(new Set([1]));
});

test("a client's requests stay in order with multiple server_connections", async () => {
  const shards = await Promise.all([0, 1].map(() => startRedis(scope)));
  const proxy = await startProxy(scope, { server_connections: 3, servers: serverLines(shards) });
  const clients = await Promise.all(Array.from({ length: 6 }, () => proxy.connect()));
  const long = "x".repeat(2_000_000);
  const writeAndRead = async (client: Client, n: number): Promise<unknown> => {
    const requests = KEYS.slice(0, 5).flatMap((key) => [
      ["SET", `${key}-${n}`, long], // the shard needs many socket reads for this request, so a request on another connection could overtake it
      ["STRLEN", `${key}-${n}`],
      ["SET", `${key}-${n}`, n],
      ["GET", `${key}-${n}`],
    ]);
    return (await client.pipeline(requests)).map(({ value }) => plain(value));
  };
  const replies = await Promise.all(clients.map(writeAndRead));
  for (const [n, clientReplies] of replies.entries())
    expect(clientReplies).toEqual(KEYS.slice(0, 5).flatMap(() => ["OK", long.length, "OK", String(n)]));
  for (const shard of shards) {
    const list = await (await shard.connect()).text("CLIENT", "LIST");
    expect(list.split("\n").filter((line) => / cmd=(get|set|strlen) /.test(line))).toHaveLength(3);
  }
});

test.each(SOCKET_RUNTIMES)(
  "under %s, client_output_limit disconnects a client that does not read, and other clients are still served",
  async (runtime) => {
    const shard = await startRedis(scope);
    const proxy = await startProxy(
      scope,
      { client_output_limit: "16mb", servers: serverLines([shard]) },
      { runtime },
    );
    const [greedy, other] = await Promise.all([proxy.connect(), proxy.connect()]);
    await other.ok("SET", "small", 1);
    await other.ok("SET", "large", "x".repeat(1_000_000));
    // The proxy limits a client's unanswered requests, based on the average size of the client's earlier
    // replies. Request many small replies first. This raises the limit, so that the proxy forwards all 250
    // large GETs below at once.
    for (let i = 0; i < 2; i++) await greedy.mustAll(Array.from({ length: 5000 }, () => ["GET", "small"]));
    greedy.pause();
    greedy.write("GET large\r\n".repeat(250));
    await Promise.all([
      proxy.child.waitForOutput(
        /Closing client \d+ at 127.0.0.1:\d+: output buffer limit exceeded with \d+ unread bytes/,
      ),
      (async () => {
        for (let i = 0; i < 100; i++) expect(await other.ask("GET", "small")).toBe("1");
      })(),
    ]);
    const [, unread] = /with (\d+) unread bytes/.exec(proxy.child.output)!;
    expect(Number(unread)).toBeLessThan(32 * 2 ** 20);
    // Deno collects read buffers so late that a program which only discards these replies exceeds the bound.
    if (runtime === "deno") return;
    const [, peak] =
      /^VmHWM:\s+(\d+) kB/m.exec(readFileSync(`/proc/${proxy.child.pid}/status`, "utf8")) ?? [];
    expect(Number(peak)).toBeLessThan(220_000);
  },
);

test("redis_auth is required from clients as in redis-server, and is sent to shards that need it", async () => {
  const requirepass = "pass word";
  const [reference, ...shards] = await Promise.all([
    startRedis(scope, { requirepass }, { password: requirepass }),
    startRedis(scope, { requirepass }, { password: requirepass }),
    startRedis(scope),
  ]);
  const settings = { redis_auth: requirepass, servers: serverLines(shards) };
  const [ours = 0, theirs] = await startBothProxies(settings);
  const requests = [
    ["GET", "key"],
    ["NOSUCH"],
    ["PING"],
    ["HELLO", "3"],
    ["AUTH", "wrong"],
    ["AUTH", "pass wor"],
    ["AUTH", "nobody", requirepass],
    ["MULTI"],
    ["SUBSCRIBE", "channel"],
    ["AUTH", requirepass],
    ["AUTH", "wrong"],
    ["GET", "key"],
    ["RESET"],
    ["GET", "key"],
    ["HELLO", "3", "AUTH", "default", "wrong"],
    ["AUTH", "default", requirepass],
    ["GET", "key"],
  ];
  const [actual = [], expected = []] = await Promise.all(
    [ours, reference!.port].map(async (port) => {
      const client = await Client.open(port);
      scope.defer(() => client.close());
      const replies: string[] = [];
      for (const request of requests)
        replies.push(`${request.join(" ")}: ${printable((await client.reply(...request)).raw)}`);
      return replies;
    }),
  );
  expect(actual).toEqual(expected);
  for (const port of [ours, theirs ?? ours]) {
    const client = await Client.open(port);
    scope.defer(() => client.close());
    expect(await client.ask("SET", "key", 1)).toMatch(/^-NOAUTH/);
    expect(await client.ask("AUTH", "wrong")).toMatch(/^-/);
    expect(await client.ask("SET", "key", 1)).toMatch(/^-NOAUTH/);
    await client.ok("AUTH", requirepass);
    // One shard requires the password, and the other has none.
    for (const key of KEYS) await client.ok("SET", key, 1);
  }
  const [listener, publisher] = await Promise.all(
    [0, 1].map(() => Client.open(ours, { password: requirepass })),
  );
  scope.defer(() => void [listener, publisher].map((client) => client!.close()));
  for (const key of KEYS.slice(0, 10)) {
    expect(printable((await listener!.reply("SUBSCRIBE", key)).raw)).toStartWith("*3");
    await eventually(
      async () => (await publisher!.ask("PUBLISH", key, "")) === 1,
      "the message reaches the subscriber",
    );
    await listener!.read();
  }
});

test("timeout also applies to connecting, and preconnect connects to shards at startup", async () => {
  const shards = await Promise.all([0, 1].map(() => startRedis(scope, { "tcp-backlog": 1 })));
  const watchers = await Promise.all(shards.map((shard) => shard.connect()));
  const hasClients = (): Promise<boolean[]> =>
    Promise.all(watchers.map(async (one) => (await one.text("CLIENT", "LIST")).trim().includes("\n")));
  const servers = serverLines(shards);
  const proxy = await startProxy(scope, { timeout: 3000, servers });
  expect(await hasClients()).toEqual([true, false]); // at startup, the proxy connects only to the first shard, to fetch the command table
  await startProxy(scope, { preconnect: true, servers });
  await eventually(
    async () => !(await hasClients()).includes(false),
    "every shard has a connection from the proxy",
  );
  const { pid } = shards[1]!.child;
  process.kill(pid, "SIGSTOP");
  // Overfill the accept queue, so that the next connection attempt hangs instead of being refused.
  const pendingSockets = Array.from({ length: 4 }, () =>
    connect(shards[1]!.port, "127.0.0.1").on("error", () => {}),
  );
  scope.defer(() => void pendingSockets.map((socket) => socket.destroy()));
  await eventually(
    () => pendingSockets.filter(({ connecting }) => !connecting).length >= 2,
    "the accept queue is full",
  );
  const client = await proxy.connect();
  const reply = await client.reply("DEL", ...KEYS);
  process.kill(pid, "SIGCONT");
  expect(printable(reply.raw)).toMatch(/shard-1 at .*: connection to .* timed out after 3000 ms/);
});

test("the error reply names the shard that rejects the password", async () => {
  const shard = await startRedis(scope, { requirepass: "other" }, { password: "other" });
  const proxy = await startProxy(scope, { redis_auth: "secret", servers: serverLines([shard]) });
  const client = await proxy.connect({ password: "secret" });
  expect(await client.ask("SET", "key", 1)).toMatch(/^-ERR shard shard-0 at .*: WRONGPASS/);
});

test.skipIf(Bun.which("ss") === null)("backlog and tcpkeepalive are applied to the sockets", async () => {
  const servers = serverLines([await startRedis(scope)]);
  const seen = async (port: number): Promise<string[]> => {
    const client = await Client.open(port);
    scope.defer(() => client.close());
    await client.ok("SET", "key", 1);
    const listening = await run(["ss", "-ltnH", `sport = :${port}`]);
    const connected = await run(["ss", "-tnoH", `sport = :${port}`]);
    return [
      listening.output.split(/\s+/)[2]!,
      connected.output.includes("keepalive") ? "keepalive" : "no keepalive",
    ];
  };
  for (const port of await startBothProxies({ servers }))
    expect(await seen(port)).toEqual(["512", "no keepalive"]);
  for (const port of await startBothProxies({ backlog: 33, tcpkeepalive: true, servers }))
    expect(await seen(port)).toEqual(["33", "keepalive"]);
});

test("SELECT requires the database on all shards, but does not wait for a stalled shard", async () => {
  const shards = await Promise.all([16, 16, 4].map((databases) => startRedis(scope, { databases })));
  const proxy = await startProxy(scope, { servers: serverLines(shards) });
  const client = await proxy.connect();
  expect(await client.ask("SELECT", 4)).toBe("-ERR DB index is out of range");
  await client.ok("SELECT", 3);
  const { pid } = shards[0]!.child;
  process.kill(pid, "SIGSTOP");
  await client.ok("SELECT", 2);
  process.kill(pid, "SIGCONT");
});

test.skipIf(Bun.which("ss") === null)("connections to shards use TCP keepalive", async () => {
  const shard = await startRedis(scope);
  const proxy = await startProxy(scope, { servers: serverLines([shard]) });
  const [client, listener] = await Promise.all([proxy.connect(), proxy.connect()]);
  await client.ok("SET", "key", 1);
  await listener.must("SUBSCRIBE", "channel");
  const { output } = await run(["ss", "-tnoH", "state", "established", `dport = :${shard.port}`]);
  const lines = output.trim().split("\n");
  expect(lines).toHaveLength(2);
  for (const line of lines) expect(line).toContain("timer:(keepalive");
});

test.skipIf(TESTED_RUNTIME !== "bun")("reuseport lets two proxies share a port", async () => {
  const servers = serverLines([await startRedis(scope)]);
  const { port } = await startProxy(scope, { reuseport: true, servers });
  const listen = `127.0.0.1:${port}`;
  await startProxy(scope, { reuseport: true, listen, servers });
  await expect(startProxy(scope, { listen, servers })).rejects.toThrow("Address already in use");
});
