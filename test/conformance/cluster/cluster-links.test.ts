// Tests when slotmesh and redis-server close cluster bus links. `cluster-link-sendbuf-limit` bounds the
// memory used for a peer that does not read.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { parseInfo } from "../../support/info.ts";
import { startSlotmesh, startRedis, type Flags, type Server } from "../../support/servers.ts";

const scope = fileScope();
const LIMIT = 1 << 20;
const MESSAGE = "m".repeat(400_000);

async function pair(start: (flags: Flags) => Promise<Server>): Promise<readonly [Server, Server]> {
  const flags = { "cluster-enabled": "yes", "cluster-node-timeout": 30_000 };
  const [sender, peer] = await Promise.all([start(flags), start(flags)]);
  const client = await sender!.connect();
  await client.ok("CLUSTER", "MEET", "127.0.0.1", peer!.port);
  const linked = async (): Promise<boolean> =>
    ((await client.ask("CLUSTER", "LINKS")) as unknown[]).length === 2;
  await eventually(linked, "the links in both directions exist");
  return [sender!, peer!];
}

/** Returns the total bytes in the send buffers of a node's links, according to CLUSTER LINKS. */
async function queuedBytes(client: Client): Promise<number> {
  const links = (await client.ask("CLUSTER", "LINKS")) as (string | number)[][];
  return links.reduce((sum, link) => sum + Number(link[link.indexOf("send-buffer-used") + 1]), 0);
}

const overLimit = async (client: Client): Promise<number> =>
  Number(parseInfo(await client.text("CLUSTER", "INFO")).get("total_cluster_links_buffer_limit_exceeded"));

test.each([
  ["redis-server", (flags: Flags) => startRedis(scope, flags)],
  ["slotmesh", (flags: Flags) => startSlotmesh(scope, flags)],
])(
  "%s closes the link of a peer that does not read",
  async (_, start) => {
    const [sender, peer] = await pair(start);
    const client = await sender.connect();
    peer.child.kill("SIGSTOP");
    const publish = async (): Promise<void> => {
      await client.must("PUBLISH", "news", MESSAGE);
    };

    // Without a limit, the send buffer keeps growing, and CLUSTER LINKS reports its size.
    await eventually(async () => {
      await publish();
      return (await queuedBytes(client)) > 2 * LIMIT;
    }, "the send buffer exceeds the limit");
    expect(await overLimit(client)).toBe(0);

    // A limit that is set at run time also applies to data that is already queued.
    await client.ok("CONFIG", "SET", "cluster-link-sendbuf-limit", "1mb");
    await eventually(async () => (await overLimit(client)) === 1, "the link was closed");
    expect(await queuedBytes(client)).toBeLessThan(LIMIT);

    // The link is reconnected, and closed again when its buffer fills.
    await eventually(async () => {
      await publish();
      return (await overLimit(client)) > 1;
    }, "the link was closed again");
    expect(await queuedBytes(client)).toBeLessThan(LIMIT + MESSAGE.length * 2);
    expect(String(await client.ask("PING"))).toBe("PONG");
    peer.child.kill("SIGCONT");
  },
  90_000,
);

test("the send buffer limit is checked after each message that a transaction publishes", async () => {
  const flags = { "cluster-link-sendbuf-limit": "1mb" };
  const [sender, peer] = await pair((others) => startSlotmesh(scope, { ...others, ...flags }));
  const client = await sender.connect();
  peer.child.kill("SIGSTOP");
  await client.ok("MULTI");
  for (let i = 0; i < 40; i++) await client.must("PUBLISH", "channel", MESSAGE); // more data than the kernel's socket buffers can take
  await client.must("EXEC");
  const closing = /Freeing cluster link \((\d+) bytes queued\)/;
  await eventually(() => closing.test(sender.child.output), "the link was closed");
  const [, bytes] = closing.exec(sender.child.output)!;
  expect(Number(bytes)).toBeLessThan(LIMIT + MESSAGE.length * 2);
  peer.child.kill("SIGCONT");
}, 60_000);

test.each([
  ["redis-server", (flags: Flags) => startRedis(scope, flags)],
  ["slotmesh", (flags: Flags) => startSlotmesh(scope, flags)],
])(
  "%s reconnects links that DEBUG CLUSTERLINK KILL has closed",
  async (_, start) => {
    const [node, other] = await pair(start);
    const client = await node.connect();
    const id = await (await other.connect()).text("CLUSTER", "MYID");
    const createTimes = async (): Promise<readonly number[]> => {
      const links = (await client.ask("CLUSTER", "LINKS")) as (string | number)[][];
      return links.map((link) => Number(link[link.indexOf("create-time") + 1]));
    };
    const before = Math.max(...(await createTimes()));
    await eventually(() => Date.now() > before + 1, "the clock has advanced");
    await client.ok("DEBUG", "CLUSTERLINK", "KILL", "ALL", id);
    const areNew = async (): Promise<boolean> => {
      const times = await createTimes();
      return times.length === 2 && times.every((time) => time > before);
    };
    await eventually(areNew, "new links exist in both directions");
    expect(await client.ask("DEBUG", "CLUSTERLINK", "KILL", "TO", "nobody")).toContain("Unknown node nobody");
  },
  60_000,
);
