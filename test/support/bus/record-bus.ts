// Records cluster bus packets of every type from real redis-server nodes, as input for the bus tests.
//
//   bun test/support/bus/record-bus.ts > test/support/bus/bus-recording.txt
//
// Each output line is one packet: its type, then its bytes, deflated and base64-encoded. Each server
// announces the port of a TCP relay as its bus port. The relay forwards the traffic and records it.
import { deflateRawSync } from "node:zlib";
import { Scope } from "../cleanup.ts";
import { eventually } from "../eventually.ts";
import { freePort } from "../ports.ts";
import { redisCli, startRedis7, type Server } from "../servers.ts";

const LIMIT_MS = 60_000;
/** Maximum number of packets kept per type. Each kept packet has a different length. */
const SAMPLES_PER_TYPE = 4;

const packets: Buffer[] = [];

/** Moves the complete packets from `pending` to `packets`. Returns the remaining bytes. */
function takePackets(pending: Buffer): Buffer {
  let rest = pending;
  while (rest.length >= 8 && rest.length >= rest.readUInt32BE(4)) {
    packets.push(Buffer.from(rest.subarray(0, rest.readUInt32BE(4))));
    rest = rest.subarray(rest.readUInt32BE(4));
  }
  return rest;
}

interface RelayState {
  to: Bun.Socket<RelayState> | undefined;
  pending: Buffer;
  waiting: Buffer[];
}

const handlers = {
  data(socket: Bun.Socket<RelayState>, chunk: Buffer): void {
    const relay = socket.data;
    relay.pending = takePackets(Buffer.concat([relay.pending, chunk]));
    if (relay.to === undefined) relay.waiting.push(Buffer.from(chunk));
    else relay.to.write(chunk);
  },
  close(socket: Bun.Socket<RelayState>): void {
    socket.data.to?.end();
  },
};

function startRelay(port: number, busPort: number): Bun.TCPSocketListener<RelayState> {
  const relay = (to?: Bun.Socket<RelayState>): RelayState => ({ to, pending: Buffer.alloc(0), waiting: [] });
  return Bun.listen<RelayState>({
    hostname: "127.0.0.1",
    port,
    socket: {
      ...handlers,
      open(socket) {
        socket.data = relay();
        const target = { hostname: "127.0.0.1", port: busPort, data: relay(socket), socket: handlers };
        void Bun.connect<RelayState>(target).then(
          (other) => {
            socket.data.to = other;
            for (const chunk of socket.data.waiting) other.write(chunk);
          },
          () => socket.end(),
        );
      },
    },
  });
}

const cli = (server: Server, ...args: (string | number)[]): Promise<string> =>
  redisCli(["-p", server.port, ...args], { mayFail: true });

async function record(scope: Scope): Promise<void> {
  const servers: Server[] = [];
  const buses: number[] = [];
  for (let i = 0; i < 5; i++) {
    const bus = await freePort();
    const server = await startRedis7(scope, {
      "cluster-enabled": "yes",
      "cluster-node-timeout": 2000,
      "cluster-announce-bus-port": bus,
      "repl-ping-replica-period": 1,
      ...(i % 2 === 0 ? { "cluster-announce-hostname": `node-${i}.example.com` } : {}),
    });
    const listener = startRelay(bus, server.port + 10_000);
    scope.defer(() => listener.stop(true));
    servers.push(server);
    buses.push(bus);
  }
  const [a, b, c, d, e] = servers as [Server, Server, Server, Server, Server];
  for (const [i, server] of [a, b, c].entries())
    await cli(server, "cluster", "addslotsrange", i * 5461, i === 2 ? 16_383 : i * 5461 + 5460);
  for (const [i, server] of servers.entries())
    if (i > 0) await cli(a, "cluster", "meet", "127.0.0.1", server.port, buses[i]!);
  const knowsAll = async (server: Server): Promise<boolean> =>
    (await cli(server, "cluster", "info")).includes("cluster_known_nodes:5");
  for (const server of servers)
    await eventually(() => knowsAll(server), LIMIT_MS, "every node knows all five nodes");
  const ids = await Promise.all(servers.map(async (server) => (await cli(server, "cluster", "myid")).trim()));
  for (const server of [d, e])
    await eventually(
      async () => (await cli(server, "cluster", "replicate", ids[0]!)).includes("OK"),
      LIMIT_MS,
    );
  await eventually(async () => (await cli(d, "info", "replication")).includes("link_status:up"), LIMIT_MS);
  await eventually(async () => (await cli(a, "cluster", "info")).includes("state:ok"), LIMIT_MS);
  await cli(b, "publish", "news", "x".repeat(300));
  await cli(a, "spublish", "{06S}shard", "y".repeat(40));
  await cli(b, "cluster", "bumpepoch");
  await cli(d, "cluster", "failover");
  await eventually(async () => (await cli(d, "role")).startsWith("master"), LIMIT_MS, "node d is promoted");
  await cli(a, "cluster", "failover", "takeover");
  await eventually(
    async () => (await cli(d, "role")).startsWith("slave"),
    LIMIT_MS,
    "node a is master again",
  );
  a.child.kill("SIGSTOP");
  await eventually(() => packets.some((packet) => packet.readUInt16BE(12) === 3), LIMIT_MS, "a FAIL");
  const hasPromotedReplica = async (): Promise<boolean> =>
    /master/.test((await cli(e, "role")) + (await cli(d, "role")));
  await eventually(hasPromotedReplica, LIMIT_MS, "a replica is promoted");
  a.child.kill("SIGCONT");
  // The old master still claims its slots, so another node sends it an UPDATE packet.
  await eventually(() => packets.some((packet) => packet.readUInt16BE(12) === 7), LIMIT_MS, "an UPDATE");
}

const scope = new Scope();
try {
  await record(scope);
} finally {
  await scope.close();
}
const byType = new Map<number, Map<number, Buffer>>();
for (const packet of packets) {
  const type = packet.readUInt16BE(12);
  const kept = byType.get(type) ?? new Map<number, Buffer>();
  byType.set(type, kept);
  if (kept.size < SAMPLES_PER_TYPE && !kept.has(packet.length)) kept.set(packet.length, packet);
}
for (const [type, kept] of [...byType].toSorted(([x], [y]) => x - y))
  for (const packet of kept.values()) console.log(`${type} ${deflateRawSync(packet).toString("base64")}`);
process.exit(0);
