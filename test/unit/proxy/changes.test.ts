// Tests that configuration reloads and shard changes disturb the proxy's clients as little as possible.
import type { Socket } from "bun";
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { readSettings } from "../../../src/proxy/config/settings.ts";
import { Log } from "../../../src/io/serving/log.ts";
import { Proxy } from "../../../src/proxy/proxy.ts";
import { FixedShards } from "../../../src/proxy/upstream/fixed-shards.ts";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { startShard } from "../../support/proxy/numbered-shards.ts";
import { freePorts } from "../../support/ports.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const log = (): Log => new Log(`${tempDir(scope)}/log`, Date.now);

/** Starts one shard and a proxy, and returns a function that applies pool settings to the proxy. */
async function startPool(): Promise<(settings: string) => Promise<void>> {
  const [port = 0] = await freePorts(1);
  await startShard(scope, port, 7);
  const proxy = new Proxy(log());
  scope.defer(() => proxy.stop());
  return (settings) =>
    proxy.apply(readSettings(`a:\n  servers: [127.0.0.1:${port}:1 one]\n${settings}`, "proxy.yml"));
}

async function connect(port: number): Promise<Client> {
  const client = await Client.open(port);
  scope.defer(() => client.close());
  return client;
}

test("changing the listen address keeps existing clients and the statistics port", async () => {
  const [port = 0, next = 0, statsPort = 0] = await freePorts(3);
  const change = await startPool();
  await change(`  listen: 127.0.0.1:${port}\n  stats_port: ${statsPort}\n`);
  const client = await connect(port);
  expect(await client.ask("GET", "key")).toBe("7");
  await change(`  listen: 127.0.0.1:${next}\n  stats_port: ${statsPort}\n`);
  expect(await client.ask("GET", "key")).toBe("7");
  expect(await (await connect(next)).ask("GET", "key")).toBe("7");
  await expect(Client.open(port)).rejects.toThrow("ECONNREFUSED");
  const numbers = await (await fetch(`http://127.0.0.1:${statsPort}`)).json();
  expect(numbers).toMatchObject({ curr_connections: 2 });
});

test("an unauthenticated client is served once the password is removed", async () => {
  const [port = 0] = await freePorts(1);
  const change = await startPool();
  await change(`  listen: 127.0.0.1:${port}\n  redis_auth: secret\n`);
  const client = await connect(port);
  expect(await client.ask("GET", "key")).toMatch(/^-NOAUTH/);
  await change(`  listen: 127.0.0.1:${port}\n`);
  expect(await client.ask("GET", "key")).toBe("7");
});

test("known master addresses survive a reload while no sentinel is reachable", async () => {
  const [port = 0, sentinel = 0, master = 0] = await freePorts(3);
  await startShard(scope, master, 7);
  const addressReply = `*2\r\n$9\r\n127.0.0.1\r\n$${String(master).length}\r\n${master}\r\n`;
  const data = (socket: Socket, chunk: Buffer): void => {
    if (chunk.includes("get-master-addr-by-name")) socket.write(addressReply);
  };
  const server = Bun.listen({ hostname: "127.0.0.1", port: sentinel, socket: { data } });
  const proxy = new Proxy(log());
  scope.defer(() => proxy.stop());
  const change = (timeout: number): Promise<void> =>
    proxy.apply(
      readSettings(
        `a:
  listen: 127.0.0.1:${port}
  timeout: ${timeout}
  sentinels: [127.0.0.1:${sentinel}]
  servers: [mymaster]
`,
        "proxy.yml",
      ),
    );
  await change(1000);
  const client = await connect(port);
  expect(await client.ask("GET", "key")).toBe("7");
  server.stop(true);
  await change(2000);
  expect(await client.ask("GET", "key")).toBe("7");
});

test("an ejected shard gets its keys back as soon as Sentinel has replaced its master", () => {
  const [settings] = readSettings(
    `a:
  listen: 127.0.0.1:1
  auto_eject_hosts: true
  sentinels: [127.0.0.1:1]
  servers: [one, two]
`,
    "proxy.yml",
  );
  const logPath = `${tempDir(scope)}/log`;
  const shards = new FixedShards(settings!, new Log(logPath, Date.now), () => {});
  scope.defer(() => shards.stop());
  const keys = Array.from({ length: 100 }, (_, i) => new TextEncoder().encode(`key${i}`));
  const partitions = (): number[] => keys.map((key) => shards.partitionOf(key, 0, key.length));
  const before = partitions();
  expect(new Set(before)).toEqual(new Set([0, 1]));
  for (let i = 0; i < settings!.failureLimit; i++) shards.shards[0]!.onFailure();
  expect(new Set(partitions())).toEqual(new Set([1]));
  shards.shards[0]!.switchMaster({ host: "127.0.0.1", port: 2 });
  expect(partitions()).toEqual(before);
  expect(readFileSync(logPath, "utf8")).toMatch(/ Shard one ejected .* Shard one added back /s);
});
