// A peer has two bus links with a slotmesh node, so it can read an old heartbeat after a newer one.
import { expect, test } from "bun:test";
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { BUS_OFFSET } from "../../../src/cluster/options.ts";
import { fileScope } from "../../support/cleanup.ts";
import {
  clusterInfo,
  PROMPT_REPLICATION,
  untilAgreed,
  untilOk,
  untilReplicating,
} from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { hasPeer, PEERS, startPeer } from "../../support/peers.ts";
import { freePort } from "../../support/ports.ts";
import { startSlotmesh } from "../../support/servers.ts";

const scope = fileScope();
const config = ["cluster-enabled yes", "cluster-node-timeout 60000", ...PROMPT_REPLICATION];

/** Forwards connections. Returns the accepted sockets, to which the target's replies are written. */
async function forward(port: number, targetPort: number): Promise<readonly Socket[]> {
  const accepted: Socket[] = [];
  const listener = createServer((source) => {
    const target = connect(targetPort, "127.0.0.1");
    accepted.push(source);
    for (const [from, to] of [
      [source, target],
      [target, source],
    ] as const) {
      from.on("data", (chunk) => to.write(chunk));
      from.on("error", () => {}); // a "close" event follows
      from.on("close", () => to.destroy());
    }
  });
  scope.defer(() => void listener.close());
  await once(listener.listen(port, "127.0.0.1"), "listening");
  return accepted;
}

for (const peer of PEERS)
  test.skipIf(!hasPeer(peer))(`${peer} survives a PONG from before its replica's promotion`, async () => {
    const busPort = await freePort();
    const [theirs, ours] = await Promise.all([
      startPeer(scope, peer, { "cluster-ping-interval": 100 }, { config }),
      startSlotmesh(scope, { "cluster-announce-bus-port": busPort }, { config }),
    ]);
    const ports = [theirs.port, ours.port];
    const relay = await forward(busPort, ours.port + BUS_OFFSET);
    const [master, replica] = [await theirs.connect(), await ours.connect()];
    await master.ok("CLUSTER", "ADDSLOTSRANGE", 0, 16_383);
    await replica.ok("CLUSTER", "MEET", "127.0.0.1", theirs.port);
    await untilAgreed(ports);
    await replica.ok("CLUSTER", "REPLICATE", await master.text("CLUSTER", "MYID"));
    await untilReplicating([ours.port]);
    await untilAgreed(ports);

    for (const socket of relay) socket.cork();
    await eventually(() => relay.some((socket) => socket.writableLength > 0));
    await replica.ok("CLUSTER", "FAILOVER", "TAKEOVER");
    await untilReplicating([theirs.port]);
    const pingCount = async (): Promise<number> =>
      Number((await clusterInfo(ours.port))["cluster_stats_messages_ping_received"]);
    const before = await pingCount();
    for (const socket of relay) socket.uncork();
    await eventually(async () => (await pingCount()) > before, `${peer} sends its next PING`);
    await untilAgreed(ports);
    await untilOk(ports);
    expect(await master.ask("GET", "key")).toBe(`-MOVED 12539 ${ours.address}`);
  });
