// A scenario for `redis-cli --cluster fix` (`fix` below) with a dead node. Master D, which has no replica, is
// killed while it imports one slot and migrates another. Keys that only D had are lost. `fix` repairs both
// slots when it is run with --cluster-fix-with-unreachable-masters, and D's restart must not change the
// result.
import { nodesOf } from "../cluster.ts";
import { eventually } from "../eventually.ts";
import { ENTRY } from "./compare.ts";
import { isSettled, summarize, slotViewsOf, type CliSummary, type SlotViews } from "./outcome.ts";
import { SlotFixture } from "./slot-fixture.ts";
import type { FixtureCluster } from "./fixture-cluster.ts";
import { slotsOfTags } from "./tags.ts";

const DEAD = "D";
const MOVED = SlotFixture.SAMPLES.slice(0, 5);

export interface DeadNodeResult {
  readonly refused: CliSummary;
  readonly fix: Pick<CliSummary, "code">;
  readonly after: CliSummary;
  /**
   * The states of the two slots after `fix`. `incoming` is the slot that was moving from A to D, and
   * `outgoing` is the slot that was moving from D to B.
   */
  readonly incoming: SlotSnapshot;
  readonly outgoing: SlotSnapshot;
  readonly returned: CliSummary;
  readonly incomingAfterRestart: SlotSnapshot;
  readonly outgoingAfterRestart: SlotSnapshot;
  /** D's flags in CLUSTER NODES after its restart. */
  readonly flags: readonly string[];
}

interface SlotSnapshot {
  readonly slot: SlotViews;
  readonly keys: Readonly<Record<string, string>>;
}

export async function runDeadNodeCase(cluster: FixtureCluster): Promise<DeadNodeResult> {
  const tags = await slotsOfTags(cluster.node("A").client, 20_000);
  const fixture = (matches: (slot: number) => boolean): SlotFixture => {
    const { tag, slot } = tags.findLast((each) => matches(each.slot))!;
    return new SlotFixture(cluster, slot, tag);
  };
  const incoming = fixture((slot) => slot <= 5460);
  const outgoing = fixture((slot) => slot >= 16_380);
  await incoming.fill("A");
  await incoming.open("A", DEAD);
  await incoming.moveKeys("A", DEAD, MOVED);
  await outgoing.fill(DEAD);
  await outgoing.open(DEAD, "B");
  await outgoing.moveKeys(DEAD, "B", MOVED);

  const dead = cluster.node(DEAD);
  await dead.kill();
  await eventually(() => hasFailedEverywhere(cluster, dead.id), `${DEAD} is marked as failed`);
  const refused = summarize(await cluster.cli("fix", ENTRY));
  const fix = summarize(await cluster.cli("fix", ENTRY, "--cluster-fix-with-unreachable-masters"));
  const agreed = async (): Promise<CliSummary | false> => {
    const check = summarize(await cluster.cli("check", ENTRY));
    return check.code === 0 && (await areSettled([incoming, outgoing])) && check;
  };
  const after = await eventually(agreed, "all nodes agree and no slot is open");
  const snapshots = { incoming: await snapshotOf(incoming), outgoing: await snapshotOf(outgoing) };

  await dead.start();
  const hasYielded = async (): Promise<boolean> => {
    const line = (await nodesOf(dead.port)).find(({ id }) => id === dead.id)!;
    return line.flags.join() === "slave" && line.slots.length === 0;
  };
  await eventually(hasYielded, `${DEAD} is a replica without slots`);
  await cluster.untilHeartbeats();
  const returned = summarize(await cluster.cli("check", ENTRY));
  const then = {
    incomingAfterRestart: await snapshotOf(incoming),
    outgoingAfterRestart: await snapshotOf(outgoing),
  };
  const { flags } = (await nodesOf(cluster.node(ENTRY).port)).find(({ id }) => id === dead.id)!;
  // redis-cli assigns empty slots to random nodes, so the output of `fix` varies. Return only its exit code.
  return { refused, fix: { code: fix.code }, after, ...snapshots, returned, ...then, flags };
}

async function snapshotOf(fixture: SlotFixture): Promise<SlotSnapshot> {
  return { slot: await slotViewsOf(fixture), keys: await fixture.locateKeys() };
}

async function areSettled(scenes: readonly SlotFixture[]): Promise<boolean> {
  const views = await Promise.all(scenes.map(slotViewsOf));
  return views.every(isSettled);
}

async function hasFailedEverywhere(cluster: FixtureCluster, id: string): Promise<boolean> {
  const views = await Promise.all(cluster.running.map(({ port }) => nodesOf(port)));
  return views.every((lines) => lines.find((line) => line.id === id)!.flags.includes("fail"));
}
