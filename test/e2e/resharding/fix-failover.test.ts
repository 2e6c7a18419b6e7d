// Tests a failover of the source or the target during a key-by-key slot migration. The promoted replica does
// not know the slot's MIGRATING or IMPORTING state, so the migration is always left incomplete. `redis-cli
// --cluster fix` ("fix" below) must repair the slot as it does with Redis, and no key may be lost.
import { beforeAll, describe, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { nodesOf, untilOk, untilReplicating } from "../../support/cluster.ts";
import { DEFAULT_WAIT_MS, eventually } from "../../support/eventually.ts";
import {
  clear,
  isSettled,
  mastersOf,
  checkAndFix,
  summarize,
  slotViewsOf,
  type Outcome,
  type CliSummary,
  type SlotViews,
} from "../../support/cluster-fix/outcome.ts";
import { ATTEMPTS, retryOnGossipRace } from "../../support/cluster-fix/gossip-race.ts";
import { SlotFixture } from "../../support/cluster-fix/slot-fixture.ts";
import {
  FixtureCluster,
  type Kind,
  type Role,
  type FixtureNode,
} from "../../support/cluster-fix/fixture-cluster.ts";
import { slotsOfTags, type Tag } from "../../support/cluster-fix/tags.ts";
import { Writer } from "../../support/cluster-fix/writer.ts";
import { subjectIsRedis } from "../../support/servers.ts";
import { untilCaughtUp } from "../../support/replication/replication.ts";
import { spawn } from "../../support/process.ts";
import { variants } from "../../support/repetitions.ts";
import { DETECTION_MS } from "../../support/timeouts.ts";

/** The node that redis-cli connects to. Its shard never fails over. */
const ENTRY = "C";
const AGREED = "[OK] All nodes agree about slots configuration.";
const UNREACHABLE = "--cluster-fix-with-unreachable-masters";

/** The masters are A, B and C, and their replicas are a, b and c. Slots migrate from shard A to shard B. */
const SLOTS = { A: "0-5460", B: "5461-10922", C: "10923-16383" };
const roles = (kind: Kind): Role[] =>
  Object.entries(SLOTS).flatMap(([name, slots]) => [
    { name, kind, slots },
    { name: name.toLowerCase(), kind, replicaOf: name },
  ]);

const scope = fileScope();
/** A cluster of redis-server, and a cluster of slotmesh. */
let clusters: FixtureCluster[];
let tags: Tag[];

beforeAll(async () => {
  const kinds = ["redis", "ours"] as const;
  clusters = await Promise.all(kinds.map((kind) => FixtureCluster.start(scope, roles(kind), DETECTION_MS)));
  for (const { nodes } of clusters)
    for (const node of nodes) if (node.role.replicaOf !== undefined) await allowFailover(node, false);
  tags = await slotsOfTags(clusters[0]!.node("A").client, 20_000);
});

/**
 * Allows or forbids automatic failover for a replica. Only the replica under test may fail over, because
 * healthy masters can time out on a busy machine.
 */
async function allowFailover({ client }: FixtureNode, isAllowed: boolean): Promise<void> {
  await client.ok("CONFIG", "SET", "cluster-replica-no-failover", isAllowed ? "no" : "yes");
}

/** Returns the current master and replica of a shard. */
async function pairOf(
  cluster: FixtureCluster,
  name: "A" | "B",
): Promise<{ master: FixtureNode; replica: FixtureNode }> {
  const masters = await mastersOf(cluster);
  const [first, second] = [cluster.node(name), cluster.node(name.toLowerCase())];
  return masters.includes(first) ? { master: first, replica: second } : { master: second, replica: first };
}

/** Returns true if every running node sees `promoted` as a master that owns slots. */
async function isPromoted(cluster: FixtureCluster, promoted: FixtureNode): Promise<boolean> {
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
async function failOver(
  cluster: FixtureCluster,
  name: "A" | "B",
  trigger: FailoverTrigger,
): Promise<FixtureNode> {
  const { master, replica } = await pairOf(cluster, name);
  await untilReplicating([replica.port]);
  await allowFailover(replica, true);
  if (trigger === "a manual failover") await replica.client.ok("CLUSTER", "FAILOVER");
  else await master.kill();
  await eventually(() => isPromoted(cluster, replica), `${replica.name} is promoted`);
  if (master.isRunning) {
    await untilReplicating([master.port]);
    await allowFailover(master, false);
  }
  return master;
}

/** Restarts the node if it was killed, and waits until it replicates from the promoted replica. */
async function rejoin(cluster: FixtureCluster, node: FixtureNode): Promise<void> {
  if (node.isRunning) return;
  await node.start();
  await untilReplicating([node.port]);
  await allowFailover(node, false);
  await cluster.untilHeartbeats();
}

interface ScenarioResult {
  /**
   * Result of `redis-cli --cluster fix` without options while the former master is down. Undefined if no node
   * is down.
   */
  readonly refused: CliSummary | undefined;
  readonly repaired: Outcome;
  /** Where the keys are after the killed node has rejoined. */
  readonly keys: Readonly<Record<string, string>>;
  readonly slot: SlotViews;
}

async function runScenario(
  cluster: FixtureCluster,
  failingShard: "A" | "B",
  trigger: FailoverTrigger,
  { tag, slot }: Tag,
): Promise<{ result: ScenarioResult; hadGossipRace: boolean }> {
  const [source, target] = [(await pairOf(cluster, "A")).master, (await pairOf(cluster, "B")).master];
  const fixture = new SlotFixture(cluster, slot, tag);
  await fixture.fill(source.name);
  await fixture.open(source.name, target.name);
  await fixture.moveKeys(source.name, target.name, SlotFixture.SAMPLES.slice(0, 5));
  for (const node of [source, target]) expect(await node.client.ask("WAIT", 1, DEFAULT_WAIT_MS)).toBe(1);
  const former = await failOver(cluster, failingShard, trigger);
  if (cluster !== clusters[0] && !subjectIsRedis()) await untilOk(cluster.running.map(({ port }) => port)); // slotmesh must recover even before fix runs
  const refused = former.isRunning ? undefined : summarize(await cluster.cli("fix", ENTRY));
  const options = former.isRunning ? [] : [UNREACHABLE];
  const { outcome: repaired, hadGossipRace } = await checkAndFix(fixture, ENTRY, {
    options,
    outcome: "fixed",
  });
  await rejoin(cluster, former);
  const [slotAfter, keys] = [await slotViewsOf(fixture), await fixture.locateKeys()];
  await clear(fixture, (await pairOf(cluster, "A")).master.name);
  return { result: { refused, repaired, keys, slot: slotAfter }, hadGossipRace };
}

/**
 * Converts Redis's result to the result expected from slotmesh after a failover of the source.
 *
 * A redis-server that is importing a slot ignores the promoted replica's claim to that slot. It lists the old
 * master as the owner until fix has run. slotmesh accepts the new owner, so its nodes agree and the cluster
 * is up even before fix runs.
 */
function withAgreement(result: ScenarioResult): ScenarioResult {
  const agree = ({ code, lines }: CliSummary): CliSummary => ({
    code,
    lines: lines
      .map((line) => line.replace("[ERR] Nodes don't agree about configuration!", AGREED))
      .toSorted(),
  });
  const { before, fix } = result.repaired;
  return {
    ...result,
    refused: result.refused && agree(result.refused),
    repaired: { ...result.repaired, before: agree(before), fix: agree(fix) },
  };
}

const CASES = [
  ["target", "B", "a manual failover"],
  ["source", "A", "a manual failover"],
  ["target", "B", "a killed master"],
  ["source", "A", "a killed master"],
] as const;

describe("fix repairs a half-migrated slot as in Redis", () => {
  test.each(variants(CASES, 3))(
    "after the %s (%s) is replaced through %s",
    async (_, failingShard, trigger) => {
      // Avoid the lowest slots. The reshard tests below move those slots, because redis-cli reshards the lowest
      // slots first.
      const highTags = tags.filter(({ slot }) => slot > 5000 && slot <= 5460);
      const caseIndex = CASES.findIndex((each) => each[1] === failingShard && each[2] === trigger);
      const runs = await retryOnGossipRace(highTags.slice(caseIndex * ATTEMPTS), (tag) =>
        Promise.all(clusters.map((cluster) => runScenario(cluster, failingShard, trigger, tag))),
      );
      const [redis, slotmesh] = runs.map(({ result }) => result);
      expect(slotmesh!.repaired.after.code).toBe(0);
      expect(isSettled(slotmesh!.slot)).toBe(true);
      expect(Object.keys(slotmesh!.keys).toSorted()).toEqual(SlotFixture.SAMPLES.toSorted());
      expect(slotmesh).toEqual(failingShard === "A" && !subjectIsRedis() ? withAgreement(redis!) : redis!);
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
      const cluster = clusters[1]!;
      const [source, target] = [(await pairOf(cluster, "A")).master, (await pairOf(cluster, "B")).master];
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
      // As in Redis, killing the target loses the keys that the target has not replicated yet. Pause redis-cli
      // until the target's replica has caught up.
      const pausesReshard = trigger !== "a manual failover" && failingShard === "B";
      if (pausesReshard) {
        reshard.kill("SIGSTOP");
        await untilCaughtUp(target.client, (await pairOf(cluster, "B")).replica.client);
      }
      const failover = failOver(cluster, failingShard, trigger);
      if (pausesReshard) reshard.kill("SIGCONT");
      const former = await failover;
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
      await rejoin(cluster, former);
      const diagnostics = `${cluster.named(output).slice(-1500)}\n${fixed}`;
      await eventually(passesCheck, `check succeeds\n${diagnostics}`);
      for (const [key, value] of writer.replicated) wanted.set(key, value);
      expect(writer.replicated.size).toBeGreaterThan(0);
      const { lost, duplicated, changed } = await compare(cluster, moving.slots, wanted);
      expect({ lost, duplicated, changed }, diagnostics).toEqual({ lost: [], duplicated: [], changed: [] });
    },
  );
});

/** Returns the keys that are missing, that exist on more than one master, or that have a wrong value. */
async function compare(
  cluster: FixtureCluster,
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
