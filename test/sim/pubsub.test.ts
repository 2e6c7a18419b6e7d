// Simulation tests of Pub/Sub over the cluster bus. A slotmesh node sends a message only to nodes with
// matching subscribers, but must still reach every subscriber that Redis's broadcast would reach.
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { bytesOf } from "../../src/base/byte-text.ts";
import { pickSeed, Random } from "../support/random.ts";
import { repetitions } from "../support/repetitions.ts";
import { subscriptionKeyOf } from "./subscribers.ts";
import { World } from "./world.ts";

// Simulations are CPU-bound and can be slow on a busy machine.
setDefaultTimeout(120_000);

function publish(world: World, from: string, channel: string, payload: string): void {
  world.must(from, { type: "publish", shard: false, channel: bytesOf(channel), payload: bytesOf(payload) });
}

/**
 * Subscribes a client on node `at`.
 * @param confirmed called when the client would receive the subscription confirmation
 */
function subscribe(world: World, at: string, name: string, confirmed: () => void): void {
  const node = world.node(at);
  if (node.subscribers.add(name)) world.feed(node, { type: "subscribed", key: subscriptionKeyOf(name) });
  const number = node.machine.state.lastSubscription;
  const poll = (): void => {
    if (node.machine.state.knownSubscription >= number) confirmed();
    else world.later(0.1, poll);
  };
  poll();
}

/**
 * Maximum duration of a pause or partition. A longer fault would close bus links, and Redis also loses
 * messages when a link closes.
 */
const SHORT_MS = 3000;

function pauseRandomNode(world: World, random: Random): void {
  const { name } = random.pick(world.nodes);
  if (!world.node(name).isResponsive) return;
  world.pause(name);
  world.later(random.between(1, SHORT_MS), () => world.resume(name));
}

function cutRandomLink(world: World, random: Random): void {
  world.cut(random.pick(world.nodes).name, random.pick(world.nodes).name);
  world.later(random.between(1, SHORT_MS), () => world.heal());
}

const sentBy = (world: World, name: string): number =>
  world.node(name).machine.state.sent.get("publish") ?? 0;

/** Publishes from m0 every 10 ms for `forMs`. */
function publishSteadily(world: World, forMs: number, channel = "noise"): void {
  for (let n = 0; n < forMs / 10; n++) {
    publish(world, "m0", channel, `${world.nowMs}`);
    world.run(10);
  }
}

describe("a publishing node", () => {
  test("sends only to nodes with matching subscribers once it knows their subscriptions", () => {
    const world = new World({ seed: 1, masters: 10, compact: true });
    subscribe(world, "m3", "noise", () => {});
    subscribe(world, "m4", "noi*", () => {});
    publishSteadily(world, 1000);
    const before = sentBy(world, "m0");
    publishSteadily(world, 10_000);
    expect(sentBy(world, "m0") - before).toBe(2 * 1000);
    for (const name of ["m3", "m4"]) expect(world.node(name).subscribers.received.size).toBe(1100);
  });

  test("broadcasts to nodes that do not advertise subscriptions, such as redis-servers", () => {
    const world = new World({ seed: 2, masters: 5, compact: false });
    publishSteadily(world, 2000);
    expect(sentBy(world, "m0")).toBe(4 * 200);
  });

  test("broadcasts a few messages without asking its peers for their subscriptions", () => {
    const world = new World({ seed: 3, masters: 5, compact: true });
    for (let n = 0; n < 10; n++) publish(world, "m0", "news", String(n));
    world.run(100);
    expect(world.node("m0").machine.state.sent.has("interestRequest")).toBe(false);
    expect(world.node("m1").subscribers.unmatchedCount).toBe(10);
  });
});

describe("a subscribing client", () => {
  test("gets its confirmation after one bus round trip while another node publishes", () => {
    const world = new World({ seed: 4, masters: 3, delayMs: [5, 5], compact: true });
    publishSteadily(world, 1000);
    const askedMs = world.nowMs;
    let confirmedMs = 0;
    subscribe(world, "m1", "news", () => (confirmedMs = world.nowMs));
    expect(confirmedMs).toBe(0);
    world.runUntil(() => confirmedMs > 0, 100);
    expect(confirmedMs - askedMs).toBeLessThan(11);
    publish(world, "m0", "news", "at once");
    world.run(6);
    expect(world.node("m1").subscribers.received.has("at once")).toBe(true);
  });

  test("waits only briefly for a paused publisher, and receives its messages after it resumes", () => {
    const world = new World({ seed: 5, masters: 3, nodeTimeoutMs: 15_000, compact: true });
    publishSteadily(world, 1000);
    world.pause("m0");
    const askedMs = world.nowMs;
    let confirmedMs = 0;
    subscribe(world, "m1", "news", () => (confirmedMs = world.nowMs));
    world.runUntil(() => confirmedMs > 0, 1300);
    expect(confirmedMs - askedMs).toBeGreaterThan(500);
    // Make the PUBLISH the first event after m0 resumes, so that m0 has not yet learned of the subscription.
    world.node("m0").pausedEvents!.unshift(() => publish(world, "m0", "news", "late"));
    world.resume("m0");
    world.run(10);
    expect(world.node("m1").subscribers.received.has("late")).toBe(true);
  });

  test("gets its confirmation immediately if no node publishes", () => {
    const world = new World({ seed: 6, masters: 3, compact: true });
    let isConfirmed = false;
    subscribe(world, "m1", "news", () => (isConfirmed = true));
    expect(isConfirmed).toBe(true);
  });

  const first = pickSeed();
  const runs = Number(process.env["SLOTMESH_RUNS"] ?? repetitions(2, 12));

  test.each(Array.from({ length: runs }, (_, i) => first + i))(
    "receives every message published on any node after the confirmation, seed %d",
    (seed) => {
      const random = new Random(seed);
      const world = new World({ seed, masters: 5, nodeTimeoutMs: 15_000, delayMs: [1, 40] });
      const names = Array.from({ length: 12 }, (_, i) => (i % 4 === 0 ? `c${i}*` : `c${i}`));
      const channels = names.map((name) => name.replace("*", "x"));
      const wanted: [node: string, payload: string][] = [];
      /** Sequence number of the last subscribe or unsubscribe, keyed by "node channel". */
      const lastChange = new Map<string, number>();
      let changes = 0;
      /** The confirmed subscriptions, as "node channel". */
      const subscribed = new Set<string>();
      const publishSome = (): void => {
        const { name, isResponsive } = random.pick(world.nodes);
        if (!isResponsive) return;
        const channel = random.pick(channels);
        const payload = `${name} ${world.nowMs} ${random.unit()}`;
        for (const node of world.nodes)
          if (node.name !== name && subscribed.has(`${node.name} ${channel}`))
            wanted.push([node.name, payload]);
        publish(world, name, channel, payload);
      };
      const change = (): void => {
        const { name, isResponsive, subscribers } = random.pick(world.nodes);
        const index = random.below(names.length);
        const key = `${name} ${channels[index]!}`;
        if (!isResponsive) return;
        const number = ++changes;
        lastChange.set(key, number);
        if (!subscribed.has(key)) return subscribe(world, name, names[index]!, () => subscribed.add(key));
        // Unsubscribe after a delay, so that messages in flight are still recorded.
        subscribed.delete(key);
        world.later(10_000, () => {
          if (lastChange.get(key) === number) subscribers.remove(names[index]!);
        });
      };
      for (let n = 0; n < 3000; n++) {
        random.weighted<() => void>([
          [100, () => publishSome],
          [5, () => change],
          [1, () => () => pauseRandomNode(world, random)],
          [1, () => () => cutRandomLink(world, random)],
        ])();
        world.run(random.between(0, 20));
      }
      world.heal();
      for (const { name } of world.nodes) world.resume(name);
      world.run(1000);
      expect(wanted.length).toBeGreaterThan(100);
      expect(wanted.filter(([name, payload]) => !world.node(name).subscribers.received.has(payload))).toEqual(
        [],
      );
    },
  );
});
