// Fuzzes a node's cluster bus port with mutated copies of recorded packets, sent whole, in fragments and byte
// by byte. The node must keep serving, its memory must stay bounded, and its nodes.conf must still load.
import { connect, type Socket } from "node:net";
import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { parseNodesConf } from "../../../src/cluster/nodes-conf.ts";
import { SAMPLE_MS } from "../../../src/server/introspection/memory.ts";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { parseInfo } from "../../support/info.ts";
import { mutate, mutateCompact, offerCompact, recordedPackets } from "../../support/bus/mutate-bus.ts";
import { seeded, type Random } from "../../support/random.ts";
import { startSlotmesh, type Server } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const PACKETS = 800;
const packets = recordedPackets();
/** Maximum growth of the node's RSS, including uncollected garbage. */
const GROWTH_BYTES = 150e6;
/** The packets announce hostnames, which the node resolves. With this option, glibc sends no DNS query. */
const env = { RES_OPTIONS: "attempts:0" };

/**
 * Starts a node whose nodes.conf lists the senders of the recorded packets as peers. These peers do not
 * exist: nothing listens at their addresses.
 */
async function startWithKnownPeers(): Promise<Server> {
  const dir = tempDir(scope);
  const ids = [...new Set(packets.map((packet) => packet.toString("latin1", 40, 80)))];
  const self = `${"f".repeat(40)} 127.0.0.1:1@2 myself,master - 0 0 1 connected 0-16383\n`;
  const others = ids.map((id, i) => `${id} 127.0.0.1:${i + 3}@${i + 3} master - 0 0 ${i + 2} connected\n`);
  const vars = `vars currentEpoch ${ids.length + 1} lastVoteEpoch 0\n`;
  writeFileSync(`${dir}/nodes.conf`, self + others.join("") + vars);
  return startSlotmesh(
    scope,
    { "cluster-enabled": "yes", "cluster-require-full-coverage": "no" },
    { dir, env },
  );
}

function open(server: Server): Promise<Socket> {
  const { promise, resolve, reject } = Promise.withResolvers<Socket>();
  const socket = connect(server.port + 10_000, "127.0.0.1", () => resolve(socket));
  socket.on("error", reject);
  socket.on("data", () => {});
  scope.defer(() => void socket.destroy());
  return promise;
}

async function residentBytes(client: Client): Promise<number> {
  await Bun.sleep(SAMPLE_MS + 1); // INFO would repeat a younger sample
  return Number(parseInfo(await client.text("INFO", "memory")).get("used_memory_rss"));
}

async function expectLoads(server: Server): Promise<void> {
  const client = await server.connect();
  expect(String(await client.ask("CLUSTER", "BUMPEPOCH"))).toMatch(/BUMPED|STILL/);
  await client.ok("CLUSTER", "SAVECONFIG");
  const nodeId = await client.text("CLUSTER", "MYID");
  expect(parseNodesConf(readFileSync(`${server.dir}/nodes.conf`, "utf8")).nodes.length).toBeGreaterThan(0);
  await server.stop("SIGKILL");
  const restarted = await startSlotmesh(scope, { "cluster-enabled": "yes" }, { dir: server.dir, env });
  expect(await (await restarted.connect()).text("CLUSTER", "MYID")).toBe(nodeId);
  await restarted.stop();
}

async function attack(server: Server, random: Random): Promise<void> {
  let socket = await open(server);
  for (let n = 0; n < PACKETS; n++) {
    if (socket.destroyed || socket.readyState !== "open") socket = await open(server);
    const bytes = random.chance(0.5)
      ? mutate(random, packets)
      : Buffer.concat([offerCompact(random, packets), mutateCompact(random, packets)]);
    const pieces = random.chance(0.8) ? 1 : random.between(2, 40);
    for (let i = 0; i < pieces; i++) {
      const [from, to] = [i, i + 1].map((part) => Math.floor((bytes.length * part) / pieces));
      socket.write(bytes.subarray(from, to));
      if (pieces > 1) await Promise.resolve();
    }
    if (n % 10 === 0) await new Promise<void>((resolve) => void setImmediate(resolve));
  }
  socket.destroy();
}

test("a node survives mutated packets, in fragments of any size", async () => {
  const server = await startWithKnownPeers();
  const client = await server.connect();
  const before = await residentBytes(client);
  await seeded(async (random) => {
    await attack(server, random);
    expect(String(await client.ask("PING"))).toBe("PONG");
    expect((await residentBytes(client)) - before).toBeLessThan(GROWTH_BYTES);
    expect(server.child.isRunning, server.child.output).toBe(true);
    await expectLoads(server);
  });
});

test("a node survives unknown peers that declare huge packets, send partial ones, or send one byte at a time", async () => {
  const server = await startWithKnownPeers();
  const client = await server.connect();
  const before = await residentBytes(client);
  const unknownPeerPacket = Buffer.from(packets.find((packet) => packet.readUInt16BE(12) === 4)!); // a PUBLISH packet
  unknownPeerPacket.fill("0", 40, 80);

  const claims: Socket[] = [];
  for (let i = 0; i < 20; i++) {
    const socket = await open(server);
    unknownPeerPacket.writeUInt32BE(i % 2 === 0 ? 0xffffffff : 1 << 29, 4);
    socket.write(unknownPeerPacket);
    claims.push(socket);
  }
  await eventually(
    () => claims.every((socket) => socket.destroyed || socket.readyState !== "open"),
    "all connections are closed",
  );

  // Declare the largest packet that an unknown peer may send, and never complete it.
  unknownPeerPacket.writeUInt32BE(1 << 20, 4);
  for (let i = 0; i < 10; i++)
    (await open(server)).write(Buffer.concat([unknownPeerPacket, Buffer.alloc(900_000)]));
  const slow = await open(server);
  const ping = packets[0]!;
  for (const byte of ping) slow.write(Uint8Array.of(byte));
  await eventually(() => slow.bytesRead > 0, "the node replies to a PING that was sent byte by byte");
  expect((await residentBytes(client)) - before).toBeLessThan(GROWTH_BYTES);
  expect(String(await client.ask("PING"))).toBe("PONG");
  await expectLoads(server);
});
