// Runs `redis-cli --cluster check` and `redis-cli --cluster fix` (`check` and `fix` below) on an interrupted
// slot migration. Collects an outcome that can be compared between clusters: the output, the exit codes, each
// node's view of the slot and the location of each key.
import { nodesOf } from "../cluster.ts";
import { eventually } from "../eventually.ts";
import { subjectIsRedis } from "../servers.ts";
import type { FixCase } from "./cases.ts";
import { deletersOf, gaveUp, type KeyLocations } from "./gossip-race.ts";
import { ownerIn, type SlotFixture } from "./slot-fixture.ts";
import type { CliResult, FixtureCluster, FixtureNode } from "./fixture-cluster.ts";

/**
 * `SETTLE_MS` is the timeout for the nodes to agree after `fix`. `CLEAR_MS` is the timeout for `clear` to
 * reset a slot that is still migrating, importing or disputed.
 */
const SETTLE_MS = 5000;

export interface Outcome {
  readonly before: CliSummary;
  readonly fix: CliSummary;
  readonly after: CliSummary;
  /** For each node, the slot's owner in that node's view, and any importing or migrating state. */
  readonly slot: SlotViews;
  readonly keys: KeyLocations;
}

export type SlotViews = Readonly<Record<string, string>>;

export interface CliSummary {
  readonly code: number;
  readonly lines: readonly string[];
}

/** Matches the status lines of redis-cli. Their order depends on the order of CLUSTER NODES. */
const PROGRESS =
  /^(\[OK\]|\[ERR\]|\[WARNING\]|>>>|\*\*\*|Set as |The folowing|The following|Moving slot|- |Node )/;

/** Matches ANSI color codes. redis-cli prints them even if its output is not a terminal. */
const COLOURS = new RegExp(`${String.fromCodePoint(27)}\\[[\\d;]*m`, "g");

/** Normalizes a redis-cli run to its exit code and its sorted, distinct status lines. */
export function summarize({ code, output }: CliResult): CliSummary {
  const lines = output
    .replace(COLOURS, "")
    .split("\n")
    // Remove the progress dots. redis-cli prints one dot per moved key, and the count varies.
    .map((line) => line.replace(/: \.*$/, ":").trimEnd())
    .map(sortNames)
    .filter((line) => PROGRESS.test(line));
  return { code, lines: [...new Set(lines)].toSorted() };
}

/**
 * Sorts comma-separated lists of nodes or slots, whose order depends on the order in which redis-cli visited
 * the nodes.
 */
function sortNames(line: string): string {
  const sorted = (list: string): string => list.split(",").toSorted().join(",");
  return line.replace(/\b\w+(?:,\w+)+/g, sorted);
}

/** Returns each node's view of the slot: its owner, and any importing or migrating state. */
export async function slotViewsOf({ cluster, slot }: SlotFixture): Promise<SlotViews> {
  const views = cluster.running.map(async (node) => {
    const lines = await nodesOf(node.port);
    const owner = ownerIn(lines, slot);
    const open = lines.flatMap(({ slots }) => slots.filter((each) => each.startsWith(`[${slot}-`)));
    return [node.name, cluster.named([`owner ${owner?.id ?? "none"}`, ...open].join(" "))] as const;
  });
  return Object.fromEntries(await Promise.all(views));
}

/** True if all nodes report the same owner for the slot and none is importing or migrating it. */
export function isSettled(views: SlotViews): boolean {
  const distinct = new Set(Object.values(views));
  return distinct.size === 1 && ![...distinct].some((view) => view.includes("[") || view.includes("none"));
}

/**
 * Runs `check`, `fix` and `check` again. Before the second `check`, waits until the nodes agree on the slot.
 * If the case is not expected to be repaired or the nodes do not agree in time, waits for an exchange of
 * heartbeats instead.
 */
export async function checkAndFix(
  fixture: SlotFixture,
  at: string,
  { options, outcome, undo }: Pick<FixCase, "options" | "outcome" | "undo">,
): Promise<FixResult> {
  const { cluster } = fixture;
  const before = summarize(await cluster.cli("check", at));
  const keysBefore = await fixture.locateKeys();
  const ran = await cluster.cli("fix", at, ...(options ?? []));
  const fix = summarize(ran);
  await undo?.(fixture);
  if (outcome !== "fixed" || !(await settles(fixture))) await cluster.untilHeartbeats();
  const after = summarize(await cluster.cli("check", at));
  const keys = await fixture.locateKeys();
  const deleters = ran.code === 0 ? deletersOf(keysBefore, keys, ran.output) : [];
  return {
    outcome: { before, fix, after, slot: await slotViewsOf(fixture), keys },
    output: ran.output,
    hadGossipRace: gaveUp(ran.output) || deleters.some((name) => isRedis(cluster.node(name))),
  };
}

export interface FixResult {
  readonly outcome: Outcome;
  /** The full output of `fix`, for failure messages. */
  readonly output: string;
  /**
   * True if gossip about the new owner reached a node before `fix` did, which invalidates the outcome. See
   * gossip-race.ts.
   */
  readonly hadGossipRace: boolean;
}

function isRedis({ role }: FixtureNode): boolean {
  return role.kind === "redis" || subjectIsRedis();
}

async function settles(fixture: SlotFixture): Promise<boolean> {
  try {
    return await eventually(async () => isSettled(await slotViewsOf(fixture)), SETTLE_MS);
  } catch {
    return false;
  }
}

/** Masks the owner's name in an outcome, for cases in which redis-cli picks a random owner. */
export function forAnyOwner(outcome: Outcome): Outcome {
  const mask = (text: string): string => text.replaceAll(/\b(owner|with|to) [A-D]\b/g, "$1 ?");
  const maskAll = ({ code, lines }: CliSummary): CliSummary => ({ code, lines: lines.map(mask) });
  const { before, fix, after, slot, keys } = outcome;
  return {
    before: maskAll(before),
    fix: maskAll(fix),
    after: maskAll(after),
    slot: Object.fromEntries(Object.entries(slot).map(([name, view]) => [name, mask(view)])),
    keys,
  };
}

/**
 * Resets the cluster after a case. Deletes all keys. If the slot is still migrating, importing, unassigned or
 * disputed, assigns the slot to `owner`.
 */
export async function clear(fixture: SlotFixture, owner: string): Promise<void> {
  const { cluster, slot } = fixture;
  const masters = await mastersOf(cluster);
  await Promise.all(masters.map(({ client }) => client.ok("FLUSHALL")));
  if (isSettled(await slotViewsOf(fixture))) return;
  const isClear = async (): Promise<boolean> => {
    for (const { client, name } of masters) {
      await client.ok("CLUSTER", "SETSLOT", slot, "STABLE");
      await client.ok("CLUSTER", "SETSLOT", slot, "NODE", cluster.node(owner).id);
      if (name === owner) await client.must("CLUSTER", "BUMPEPOCH");
    }
    await cluster.untilHeartbeats();
    return isSettled(await slotViewsOf(fixture));
  };
  await eventually(isClear, `${owner} owns slot ${slot} again`);
}

export async function mastersOf(cluster: FixtureCluster): Promise<FixtureNode[]> {
  const roles = await Promise.all(cluster.running.map(({ client }) => client.ask("ROLE")));
  return cluster.running.filter((_, i) => (roles[i] as string[])[0] === "master");
}
