// Tests a failover of the source or the target during a key-by-key slot migration. The promoted replica keeps the slot
// open. `redis-cli --cluster fix` ("fix" below) must complete the migration, and no key may be lost.
import { beforeAll, describe, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { info, nodesOf, untilOk, untilReplicating } from "../../support/cluster.ts";
import { DEFAULT_WAIT_MS, eventually } from "../../support/eventually.ts";
import {
  clear,
  isSettled,
  mastersOf,
  checkAndFix,
  slotViewsOf,
  type Outcome,
  type SlotViews,
} from "../../support/cluster-fix/outcome.ts";
import { ATTEMPTS, retryOnGossipRace } from "../../support/cluster-fix/gossip-race.ts";
import { SlotFixture } from "../../support/cluster-fix/slot-fixture.ts";
import { FixtureCluster, type Role, type FixtureNode } from "../../support/cluster-fix/fixture-cluster.ts";
import { slotsOfTags, type Tag } from "../../support/cluster-fix/tags.ts";
import { Writer } from "../../support/cluster-fix/writer.ts";
import { spawn } from "../../support/process.ts";
import { variants } from "../../support/repetitions.ts";
import { DETECTION_MS } from "../../support/timeouts.ts";

/** The node that redis-cli connects to. Its shard never fails over. */
const ENTRY = "C";
const UNREACHABLE = "--cluster-fix-with-unreachable-masters";

/** The masters are A, B and C, and their replicas are a, b and c. Slots migrate from shard A to shard B. */
const SLOTS = { A: "0-5460", B: "5461-10922", C: "10923-16383" };
const ROLES = Object.entries(SLOTS).flatMap(([name, slots]): Role[] => [
  { name, kind: "ours", slots },
  { name: name.toLowerCase(), kind: "ours", replicaOf: name },
]);

const scope = fileScope();
let cluster: FixtureCluster;
let tags: Tag[];

beforeAll(async () => {
  cluster = await FixtureCluster.start(scope, ROLES, DETECTION_MS);
  for (const node of cluster.nodes) if (node.role.replicaOf !== undefined) await allowFailover(node, false);
  tags = await slotsOfTags(cluster.node("A").client, 20_000);
});

/**
 * Allows or forbids automatic failover for a replica. Only the replica under test may fail over, because
 * healthy masters can time out on a busy machine.
 */
async function allowFailover({ client }: FixtureNode, isAllowed: boolean): Promise<void> {
  await client.ok("CONFIG", "SET", "cluster-replica-no-failover", isAllowed ? "no" : "yes");
}

/** Returns the current master and replica of a shard. */
async function pairOf(name: "A" | "B"): Promise<{ master: FixtureNode; replica: FixtureNode }> {
  const masters = await mastersOf(cluster);
  const [first, second] = [cluster.node(name), cluster.node(name.toLowerCase())];
  return masters.includes(first) ? { master: first, replica: second } : { master: second, replica: first };
}

/** Returns true if every running node sees `promoted` as a master that owns slots. */
async function isPromoted(promoted: FixtureNode): Promise<boolean> {
  const views = await Promise.all(
    cluster.running.map(async ({ port }) => {
      const line = (await nodesOf(port)).find(({ id }) => id === promoted.id);
      return line?.flags.join() === "master" && line.slots.some((range) => /^\d/.test(range));
    }),
  );
  return views.every(Boolean);
}

type FailoverTrigger = "a manual failover" | "a killed master";

/** Fails over a shard to its replica, and returns the former master. */
async function failOver(name: "A" | "B", trigger: FailoverTrigger): Promise<FixtureNode> {
  const { master, replica } = await pairOf(name);
  await untilReplicating([replica.port]);
  await allowFailover(replica, true);
  await eventually(async () => (await info(replica.port, "replication"))["in_sync_status"] === "listed");
  if (trigger === "a manual failover") await replica.client.ok("CLUSTER", "FAILOVER");
  else await master.kill();
  await eventually(() => isPromoted(replica), `${replica.name} is promoted`);
  if (master.isRunning) {
    await untilReplicating([master.port]);
    await allowFailover(master, false);
  }
  return master;
}

/** Restarts the node if it was killed, and waits until it replicates from the promoted replica. */
async function rejoin(node: FixtureNode): Promise<void> {
  if (node.isRunning) return;
  await node.start();
  await untilReplicating([node.port]);
  await allowFailover(node, false);
  await cluster.untilHeartbeats();
}

interface ScenarioResult {
  readonly repaired: Outcome;
  /** Where the keys are after the killed node has rejoined. */
  readonly keys: Readonly<Record<string, string>>;
  readonly slot: SlotViews;
}

async function runScenario(
  failingShard: "A" | "B",
  trigger: FailoverTrigger,
  { tag, slot }: Tag,
): Promise<{ result: ScenarioResult; hadGossipRace: boolean }> {
  const [source, target] = [(await pairOf("A")).master, (await pairOf("B")).master];
  const fixture = new SlotFixture(cluster, slot, tag);
  await fixture.fill(source.name);
  await fixture.open(source.name, target.name);
  await fixture.moveKeys(source.name, target.name, SlotFixture.SAMPLES.slice(0, 5));
  for (const node of [source, target]) expect(await node.client.ask("WAIT", 1, DEFAULT_WAIT_MS)).toBe(1);
  const former = await failOver(failingShard, trigger);
  await untilOk(cluster.running.map(({ port }) => port)); // the cluster must recover even before fix runs
  const options = former.isRunning ? [] : [UNREACHABLE];
  const { outcome: repaired, hadGossipRace } = await checkAndFix(fixture, ENTRY, {
    options,
    outcome: "fixed",
  });
  await rejoin(former);
  const [slotAfter, keys] = [await slotViewsOf(fixture), await fixture.locateKeys()];
  await clear(fixture, (await pairOf("A")).master.name);
  return { result: { repaired, keys, slot: slotAfter }, hadGossipRace };
}

const CASES = [
  ["target", "B", "a manual failover"],
  ["source", "A", "a manual failover"],
  ["target", "B", "a killed master"],
  ["source", "A", "a killed master"],
] as const;

describe("fix repairs a half-migrated slot", () => {
  test.each(variants(CASES, 3))(
    "after the %s (%s) is replaced through %s",
    async (_, failingShard, trigger) => {
      // Avoid the lowest slots. The reshard tests below move those slots, because redis-cli reshards the lowest
      // slots first.
      const highTags = tags.filter(({ slot }) => slot > 5000 && slot <= 5460);
      const caseIndex = CASES.findIndex((each) => each[1] === failingShard && each[2] === trigger);
      const runs = await retryOnGossipRace(highTags.slice(caseIndex * ATTEMPTS), async (tag) => [
        await runScenario(failingShard, trigger, tag),
      ]);
      const { repaired, slot, keys } = runs[0]!.result;
      expect(repaired.after.code).toBe(0);
      expect(isSettled(slot)).toBe(true);
      const target = (await pairOf("B")).master.name;
      const onTarget = expect.stringMatching(`^${target}:\\w+$`);
      expect(keys).toEqual(Object.fromEntries(SlotFixture.SAMPLES.map((name) => [name, onTarget])));
    },
  );
});

// --- Failover during redis-cli --cluster reshard -----------------------------------------------------------

/** Number of slots that each reshard moves. */
const MOVING_SLOTS = 24;
const KEYS_PER_TAG = 60;

async function keysAt(node: FixtureNode, slots: readonly number[]): Promise<number> {
  const replies = await node.client.pipeline(slots.map((slot) => ["CLUSTER", "COUNTKEYSINSLOT", slot]));
  return replies.reduce((sum, { value }) => sum + (value.kind === "integer" ? Number(value.text) : 0), 0);
}

/**
 * Returns the lowest slots of a node, and the known hash tags that map to these slots. redis-cli reshards the
 * lowest slots first.
 */
async function firstSlots(node: FixtureNode): Promise<{ slots: number[]; tags: string[] }> {
  const own = (await nodesOf(node.port)).find(({ id }) => id === node.id)!;
  const slots = own.slots
    .flatMap((range) => {
      const [start = 0, end = start] = range.split("-").map(Number);
      return Array.from({ length: end - start + 1 }, (_, i) => start + i);
    })
    .slice(0, MOVING_SLOTS);
  return { slots, tags: tags.filter(({ slot }) => slots.includes(slot)).map(({ tag }) => tag) };
}

describe("a failover during a reshard under load loses no key", () => {
  test.each(variants(CASES, 0))(
    "when the %s (%s) is replaced through %s",
    async (_, failingShard, trigger) => {
      const [source, target] = [(await pairOf("A")).master, (await pairOf("B")).master];
      const moving = await firstSlots(source);
      const wanted = new Map<string, string>();
      for (const tag of moving.tags)
        for (let i = 0; i < KEYS_PER_TAG; i++) wanted.set(`{${tag}}:${i}`, `value ${i} of ${tag}`);
      await source.client.mustAll([...wanted].map(([key, value]) => ["SET", key, value]));
      expect(await source.client.ask("WAIT", 1, DEFAULT_WAIT_MS)).toBe(1);

      // redis-cli refuses to reshard until all nodes agree. Wait until heartbeats have informed the replicas of
      // the slot changes made by the previous test's fix.
      const passesCheck = async (): Promise<boolean> => (await cluster.cli("check", ENTRY)).code === 0;
      await eventually(passesCheck, "all nodes agree");
      const writer = new Writer(cluster, moving.tags);
      const address = `127.0.0.1:${cluster.node(ENTRY).port}`;
      const move = `--cluster-from ${source.id} --cluster-to ${target.id} --cluster-slots ${MOVING_SLOTS}`;
      const words = `redis-cli --cluster reshard ${address} ${move} --cluster-yes --cluster-pipeline 1`;
      const reshard = spawn(scope, words.split(" "));
      const quarter = wanted.size / 4;
      const hasMoved = async (): Promise<boolean> => {
        if (!reshard.isRunning && (await reshard.exited).code !== 0)
          throw new Error(cluster.named(reshard.output));
        return (await keysAt(target, moving.slots)) > quarter;
      };
      await eventually(hasMoved, "a quarter of the keys have moved");
      const former = await failOver(failingShard, trigger);
      const { output } = await reshard.exited;
      await writer.stop();
      expect(writer.unexpectedReplies).toEqual([]);

      const fixed = await eventually(async () => {
        const { code, output: text } = await cluster.cli(
          "fix",
          ENTRY,
          ...(former.isRunning ? [] : [UNREACHABLE]),
        );
        if (code !== 0) throw new Error(text);
        return text;
      }, "fix succeeds");
      await rejoin(former);
      const diagnostics = `${cluster.named(output).slice(-1500)}\n${fixed}`;
      await eventually(passesCheck, `check succeeds\n${diagnostics}`);
      for (const [key, value] of writer.replicated) wanted.set(key, value);
      expect(writer.replicated.size).toBeGreaterThan(0);
      const { lost, duplicated, changed } = await compare(moving.slots, wanted);
      expect({ lost, duplicated, changed }, diagnostics).toEqual({ lost: [], duplicated: [], changed: [] });
    },
  );
});

/** Returns the keys that are missing, that exist on more than one master, or that have a wrong value. */
async function compare(
  slots: readonly number[],
  wanted: ReadonlyMap<string, string>,
): Promise<{ lost: string[]; duplicated: string[]; changed: string[] }> {
  const found = new Map<string, string[]>();
  for (const node of await mastersOf(cluster)) {
    for (const slot of slots) {
      const keys = (await node.client.ask("CLUSTER", "GETKEYSINSLOT", slot, 100_000)) as string[];
      if (keys.length === 0) continue;
      const values = (await node.client.pipeline(keys.map((key) => ["GET", key]))).map(({ value }) =>
        value.kind === "bulk" ? value.bytes.toString() : value.kind,
      );
      for (const [i, key] of keys.entries()) found.set(key, [...(found.get(key) ?? []), values[i]!]);
    }
  }
  return {
    lost: [...wanted.keys()].filter((key) => !found.has(key)),
    duplicated: [...found].filter(([, values]) => values.length > 1).map(([key]) => key),
    changed: [...wanted]
      .filter(([key, value]) => found.has(key) && found.get(key)![0] !== value)
      .map(([key]) => key),
  };
}
