// A replica of either end takes over in the middle of a move. It knows nothing of the open slot, so the move is half done
// whatever was done before; `redis-cli --cluster fix` mends it as with redis-server, and nothing is lost.
import { beforeAll, describe, expect, test } from "bun:test";
import { fileScope } from "../support/cleanup.ts";
import { nodesOf, untilOk, untilReplicating } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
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
} from "../support/cluster-fix/outcome.ts";
import { ATTEMPTS, retryOnGossipRace } from "../support/cluster-fix/gossip-race.ts";
import { SlotFixture } from "../support/cluster-fix/slot-fixture.ts";
import {
  FixtureCluster,
  type Kind,
  type Role,
  type FixtureNode,
} from "../support/cluster-fix/fixture-cluster.ts";
import { slotsOfTags, type Tag } from "../support/cluster-fix/tags.ts";
import { Writer } from "../support/cluster-fix/writer.ts";
import { subjectIsRedis } from "../support/servers.ts";
import { untilCaughtUp } from "../support/replication.ts";
import { spawn } from "../support/process.ts";

const NODE_TIMEOUT_MS = 2000;
const TAKEOVER_MS = 20_000;
/** Asked and told to mend: neither its master nor its replica changes. */
const ENTRY = "C";
const AGREED = "[OK] All nodes agree about slots configuration.";
const UNREACHABLE = "--cluster-fix-with-unreachable-masters";

const SLOTS = { A: "0-5460", B: "5461-10922", C: "10923-16383" };
const roles = (kind: Kind): Role[] =>
  Object.entries(SLOTS).flatMap(([name, slots]) => [
    { name, kind, slots },
    { name: name.toLowerCase(), kind, replicaOf: name },
  ]);

const scope = fileScope();
let stages: FixtureCluster[];
let tags: Tag[];

beforeAll(async () => {
  const kinds = ["redis", "ours"] as const;
  stages = await Promise.all(kinds.map((kind) => FixtureCluster.start(scope, roles(kind), NODE_TIMEOUT_MS)));
  for (const { nodes } of stages)
    for (const node of nodes) if (node.role.replicaOf !== undefined) await letTakeOver(node, false);
  tags = await slotsOfTags(stages[0]!.node("A").client, 20_000);
}, 120_000);

/** No replica takes over of its own accord but the one that is to: on a busy machine others' masters are taken for dead too. */
async function letTakeOver({ client }: FixtureNode, may: boolean): Promise<void> {
  await client.ok("CONFIG", "SET", "cluster-replica-no-failover", may ? "no" : "yes");
}

/** A master and its replica, whichever of the two is which now. */
async function pairOf(
  stage: FixtureCluster,
  name: "A" | "B",
): Promise<{ master: FixtureNode; replica: FixtureNode }> {
  const masters = await mastersOf(stage);
  const [upper, lower] = [stage.node(name), stage.node(name.toLowerCase())];
  return masters.includes(upper) ? { master: upper, replica: lower } : { master: lower, replica: upper };
}

/** Whether all nodes that run take a node for a master that owns slots. */
async function isTakenOver(stage: FixtureCluster, heir: FixtureNode): Promise<boolean> {
  const views = await Promise.all(
    stage.running.map(async ({ port }) => {
      const line = (await nodesOf(port)).find(({ id }) => id === heir.id);
      return line?.flags.join() === "master" && line.slots.some((range) => /^\d/.test(range));
    }),
  );
  return views.every(Boolean);
}

type How = "is asked to" | "must, its master killed";

/** The replica of a node takes over. @returns the node that was master */
async function takeOver(stage: FixtureCluster, name: "A" | "B", how: How): Promise<FixtureNode> {
  const { master, replica } = await pairOf(stage, name);
  await untilReplicating([replica.port]);
  await letTakeOver(replica, true);
  if (how === "is asked to") await replica.client.ok("CLUSTER", "FAILOVER");
  else await master.kill();
  await eventually(() => isTakenOver(stage, replica), TAKEOVER_MS, `${replica.name} takes over`);
  if (master.isRunning) {
    await untilReplicating([master.port]);
    await letTakeOver(master, false);
  }
  return master;
}

/** A killed node comes back, and is a replica of the one that took its place. */
async function comeBack(stage: FixtureCluster, node: FixtureNode): Promise<void> {
  if (node.isRunning) return;
  await node.start();
  await untilReplicating([node.port], TAKEOVER_MS);
  await letTakeOver(node, false);
  await stage.untilHeartbeats();
}

interface End {
  /** The fix as far as it goes while a master is away; undefined = none is. */
  readonly refused: CliSummary | undefined;
  readonly mended: Outcome;
  /** The same once the dead node is back. */
  readonly keys: Readonly<Record<string, string>>;
  readonly slot: SlotViews;
}

async function endOf(
  stage: FixtureCluster,
  end: "A" | "B",
  how: How,
  { tag, slot }: Tag,
): Promise<{ end: End; hadGossipRace: boolean }> {
  const [source, target] = [(await pairOf(stage, "A")).master, (await pairOf(stage, "B")).master];
  const scene = new SlotFixture(stage, slot, tag);
  await scene.fill(source.name);
  await scene.open(source.name, target.name);
  await scene.moveKeys(source.name, target.name, SlotFixture.SAMPLES.slice(0, 5));
  for (const node of [source, target]) expect(await node.client.ask("WAIT", 1, 5000)).toBe(1);
  const former = await takeOver(stage, end, how);
  if (stage !== stages[0] && !subjectIsRedis()) await untilOk(stage.running.map(({ port }) => port)); // no node waits for the fix
  const refused = former.isRunning ? undefined : summarize(await stage.cli("fix", ENTRY));
  const options = former.isRunning ? [] : [UNREACHABLE];
  const { outcome: mended, hadGossipRace } = await checkAndFix(scene, ENTRY, { options, outcome: "fixed" });
  await comeBack(stage, former);
  const [slotAfter, keys] = [await slotViewsOf(scene), await scene.locateKeys()];
  await clear(scene, (await pairOf(stage, "A")).master.name);
  return { end: { refused, mended, keys, slot: slotAfter }, hadGossipRace };
}

/**
 * A redis-server that imports a slot does not believe the heir of the source: until the slot is fixed it takes a dead node
 * for the owner. One of ours goes on with the heir, so that all nodes agree, and the cluster is well, before the fix too.
 */
function agreeing(end: End): End {
  const agree = ({ code, lines }: CliSummary): CliSummary => ({
    code,
    lines: lines
      .map((line) => line.replace("[ERR] Nodes don't agree about configuration!", AGREED))
      .toSorted(),
  });
  const { before, fix } = end.mended;
  return {
    ...end,
    refused: end.refused && agree(end.refused),
    mended: { ...end.mended, before: agree(before), fix: agree(fix) },
  };
}

const ENDS = [
  ["target", "B", "is asked to"],
  ["source", "A", "is asked to"],
  ["target", "B", "must, its master killed"],
  ["source", "A", "must, its master killed"],
] as const;

describe("part of the keys moved, and a replica takes over", () => {
  test.each(ENDS)("of the %s, which (%s) %s", async (_, end, how) => {
    // No slots that redis-cli takes first, for they move below.
    const late = tags.filter(({ slot }) => slot > 5000 && slot <= 5460);
    const place = ENDS.findIndex((each) => each[1] === end && each[2] === how);
    const ends = await retryOnGossipRace(late.slice(place * ATTEMPTS), (tag) =>
      Promise.all(stages.map((stage) => endOf(stage, end, how, tag))),
    );
    const [theirs, ours] = ends.map((each) => each.end);
    expect(ours!.mended.after.code).toBe(0);
    expect(isSettled(ours!.slot)).toBe(true);
    expect(Object.keys(ours!.keys).toSorted()).toEqual(SlotFixture.SAMPLES.toSorted());
    expect(ours).toEqual(end === "A" && !subjectIsRedis() ? agreeing(theirs!) : theirs!);
  });
});

// --- While redis-cli moves slots ------------------------------------------------------------------------------

/** So many slots move, each with so many keys. */
const MOVING_SLOTS = 24;
const KEYS_PER_TAG = 60;

async function keysAt(node: FixtureNode, slots: readonly number[]): Promise<number> {
  const replies = await node.client.pipeline(slots.map((slot) => ["CLUSTER", "COUNTKEYSINSLOT", slot]));
  return replies.reduce((sum, { value }) => sum + (value.kind === "integer" ? Number(value.text) : 0), 0);
}

/** The first slots a node owns, which are the first redis-cli takes from it, with a hash tag of each that has one. */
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

describe("while redis-cli moves slots under load, a replica takes over", () => {
  test.each(ENDS)("of the %s, which (%s) %s", async (_, end, how) => {
    const stage = stages[1]!;
    const [source, target] = [(await pairOf(stage, "A")).master, (await pairOf(stage, "B")).master];
    const moving = await firstSlots(source);
    const wanted = new Map<string, string>();
    for (const tag of moving.tags)
      for (let i = 0; i < KEYS_PER_TAG; i++) wanted.set(`{${tag}}:${i}`, `value ${i} of ${tag}`);
    await source.client.pipeline([...wanted].map(([key, value]) => ["SET", key, value]));
    expect(await source.client.ask("WAIT", 1, 5000)).toBe(1);

    // What fix told the masters their replicas hear with the next heartbeats, and redis-cli moves nothing until they agree.
    const isFine = async (): Promise<boolean> => (await stage.cli("check", ENTRY)).code === 0;
    await eventually(isFine, 20_000, "all nodes agree");
    const writer = new Writer(stage, moving.tags);
    const address = `127.0.0.1:${stage.node(ENTRY).port}`;
    const ends = `--cluster-from ${source.id} --cluster-to ${target.id} --cluster-slots ${MOVING_SLOTS}`;
    const words = `redis-cli --cluster reshard ${address} ${ends} --cluster-yes --cluster-pipeline 1`;
    const mover = spawn(scope, words.split(" "));
    const quarter = wanted.size / 4;
    const hasMoved = async (): Promise<boolean> => {
      if (!mover.isRunning && (await mover.exited).code !== 0) throw new Error(stage.named(mover.output));
      return (await keysAt(target, moving.slots)) > quarter;
    };
    await eventually(hasMoved, 40_000, "a quarter has moved");
    // What the target alone has when it is killed is lost, as with Redis: no key is in its hands alone.
    const hold = how !== "is asked to" && end === "B";
    if (hold) {
      mover.kill("SIGSTOP");
      await untilCaughtUp(target.client, (await pairOf(stage, "B")).replica.client);
    }
    const taking = takeOver(stage, end, how);
    if (hold) mover.kill("SIGCONT");
    const former = await taking;
    const { output } = await mover.exited;
    await writer.stop();
    expect(writer.unexpectedReplies).toEqual([]);

    const fixed = await eventually(
      async () => {
        const { code, output: text } = await stage.cli(
          "fix",
          ENTRY,
          ...(former.isRunning ? [] : [UNREACHABLE]),
        );
        if (code !== 0) throw new Error(text);
        return text;
      },
      20_000,
      "the fix ends well",
    );
    await comeBack(stage, former);
    const why = `${stage.named(output).slice(-1500)}\n${fixed}`;
    await eventually(isFine, 5000, `check ends well\n${why}`);
    for (const [key, value] of writer.replicated) wanted.set(key, value);
    expect(writer.replicated.size).toBeGreaterThan(0);
    const { lost, doubled, changed } = await compare(stage, moving.slots, wanted);
    expect({ lost, doubled, changed }, why).toEqual({ lost: [], doubled: [], changed: [] });
  });
});

/** What of these keys is nowhere, in two places, or has another value than it should. */
async function compare(
  stage: FixtureCluster,
  slots: readonly number[],
  wanted: ReadonlyMap<string, string>,
): Promise<{ lost: string[]; doubled: string[]; changed: string[] }> {
  const found = new Map<string, string[]>();
  for (const node of await mastersOf(stage)) {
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
    doubled: [...found].filter(([, values]) => values.length > 1).map(([key]) => key),
    changed: [...wanted]
      .filter(([key, value]) => found.has(key) && found.get(key)![0] !== value)
      .map(([key]) => key),
  };
}
