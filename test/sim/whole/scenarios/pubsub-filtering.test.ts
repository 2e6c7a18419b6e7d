// Pub/Sub filtering on the cluster bus. A node that publishes many messages asks its peers for a summary of
// their subscriptions, and forwards a message only to peers that may have a subscriber. Once a subscription is
// confirmed, the client must still receive every message.
import { expect } from "bun:test";
import type { Simulation } from "../../io/simulation.ts";
import { fieldsOf, type Server } from "../server.ts";
import { connect, scenario, startCluster, whilePaused } from "../steps.ts";

/** Longer than a message takes from one node to a client of another. */
const DELIVERY_MS = 5;

async function receivedCount(server: Server): Promise<number> {
  return Number(
    fieldsOf(await server.must("CLUSTER", "INFO"))["cluster_stats_messages_publish_received"] ?? 0,
  );
}

async function publishWithoutSubscribers(sim: Simulation, server: Server): Promise<void> {
  const connection = server.connect();
  const batch = Array.from({ length: 20 }, () => ["PUBLISH", "unused", "x".repeat(100)]);
  for (; !connection.isClosed; await sim.sleep(10)) void (await connection.pipeline(batch));
}

function untilFiltered(sim: Simulation, peer: Server): Promise<void> {
  return sim.until(`the publisher filters its messages to ${peer.name}`, async () => {
    const before = await receivedCount(peer);
    await sim.sleep(50);
    return before > 0 && (await receivedCount(peer)) === before;
  });
}

/** Starts masters, of which the first publishes all the time. Waits until it filters its messages. */
async function startPublishing(sim: Simulation, masters: number): Promise<[Server, Server, ...Server[]]> {
  const { servers } = await startCluster(sim, { masters, directives: { "cluster-node-timeout": 15_000 } });
  void sim.spawn(publishWithoutSubscribers(sim, servers[0]!));
  for (const peer of servers.slice(1)) await untilFiltered(sim, peer);
  return servers as [Server, Server];
}

scenario("a node receives no messages for which it has no subscriber", async (sim) => {
  const [publisher, listening, idle] = await startPublishing(sim, 3);
  const listener = listening.connect();
  await listener.must("SUBSCRIBE", "subscribed");
  const before = await receivedCount(idle!);
  const messages = Array.from({ length: 300 }, (_, n) => String(n));
  for (const message of messages) await publisher.must("PUBLISH", "subscribed", message);
  await sim.sleep(DELIVERY_MS);
  expect(listener.pushes).toEqual(messages.map((message) => ["message", "subscribed", message]));
  expect(await receivedCount(idle!)).toBe(before);
});

scenario(
  "a message published on another node right after the subscription is confirmed is delivered",
  async (sim) => {
    const [publisher, listening] = await startPublishing(sim, 2);
    // The publisher receives the new subscription later than the client would receive an immediate confirmation.
    sim.network.route(listening.host, publisher.host).extraDelayMs = 3;
    const listener = listening.connect();
    for (let n = 0; n < 100; n++) {
      await (n % 2 === 0
        ? listener.must("SUBSCRIBE", `new:${n}:`)
        : listener.must("PSUBSCRIBE", `new:${n}:*`));
      await publisher.must("PUBLISH", `new:${n}:`, n);
      await sim.sleep(DELIVERY_MS);
      expect((listener.pushes.pop() as string[] | undefined)?.at(-1)).toBe(String(n));
    }
  },
);

scenario(
  "a paused publisher delays a subscription's confirmation by about a second, and delivers to it after resuming",
  async (sim) => {
    const [publisher, listening] = await startPublishing(sim, 2);
    for (const channel of ["late:1", "late:2"]) {
      const listener = await connect(listening);
      await untilFiltered(sim, listening);
      const { published } = await whilePaused(publisher, async () => {
        const sentAtMs = sim.nowMs;
        // The reply to the pipelined PING must follow the delayed confirmation.
        expect(await listener.pipeline([["SUBSCRIBE", channel], ["PING"]])).toEqual([
          ["subscribe", channel, 1],
          ["pong", ""],
        ]);
        expect(sim.nowMs - sentAtMs).toBeWithin(300, 2500);
        const reply = publisher.must("PUBLISH", channel, "text");
        await sim.sleep(DELIVERY_MS);
        return { published: reply };
      });
      await published;
      await sim.sleep(DELIVERY_MS);
      expect(listener.pushes).toEqual([["message", channel, "text"]]);
    }
  },
);
