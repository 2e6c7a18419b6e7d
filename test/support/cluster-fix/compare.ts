// Differential test of `redis-cli --cluster fix` (`fix` below). It sets up the same interrupted slot
// migration in a Redis cluster and in the clusters under test, runs `fix` on each cluster, and compares the
// results.
import { beforeAll, describe, expect, test } from "bun:test";
import type { Scope } from "../cleanup.ts";
import { subjectIsRedis } from "../servers.ts";
import type { FixCase } from "./cases.ts";
import { clear, forAnyOwner, isSettled, checkAndFix, type FixResult, type Outcome } from "./outcome.ts";
import { ATTEMPTS, retryOnGossipRace } from "./gossip-race.ts";
import { SlotFixture } from "./slot-fixture.ts";
import { FixtureCluster, type Kind, type Role } from "./fixture-cluster.ts";
import { slotsOfTags, type Tag } from "./tags.ts";
import { DETECTION_MS } from "../timeouts.ts";

/** The node that redis-cli connects to. It is not the usual source (A) or target (B) of a migration. */
export const ENTRY = "C";
const SLOTS = { A: "0-5460", B: "5461-10922", C: "10923-16379", D: "16380-16383" };

/**
 * The server implementations in a cluster: first for node A (the migration source), then for all other nodes.
 */
export type ClusterMix = readonly [source: Kind, others: Kind];

function rolesOf([source, others]: ClusterMix): Role[] {
  return Object.entries(SLOTS).map(([name, slots]) => ({
    name,
    slots,
    kind: name === "A" ? source : others,
  }));
}

export interface Clusters {
  readonly reference: FixtureCluster;
  readonly subjects: readonly FixtureCluster[];
}

/** Starts the reference Redis cluster and the clusters under test. */
async function startClusters(scope: Scope, mixes: readonly ClusterMix[]): Promise<Clusters> {
  const all = [["redis", "redis"], ...mixes] as const;
  const clusters: FixtureCluster[] = [];
  for (const make of all) clusters.push(await FixtureCluster.start(scope, rolesOf(make), DETECTION_MS));
  const [reference, ...subjects] = clusters;
  return { reference: reference!, subjects };
}

/** Declares one test for each case. Returns a getter for the clusters, for use by other tests in the file. */
export function describeFixCases(
  scope: Scope,
  mixes: readonly ClusterMix[],
  kinds: readonly FixCase[],
): () => Clusters {
  let clusters: Clusters;
  let tags: Tag[];

  beforeAll(async () => {
    clusters = await startClusters(scope, mixes);
    const wanted = kinds.length * ATTEMPTS;
    const all = await slotsOfTags(clusters.reference.node("A").client, wanted * 4 + 50);
    tags = all.filter(({ slot }) => slot <= 5460);
  }, 120_000);

  describe("redis-cli --cluster fix repairs an interrupted migration as it does with Redis", () => {
    test.each(kinds.map((kind) => [kind.name, kind] as const))("%s", async (_name, kind) => {
      const own = tags.slice(kinds.indexOf(kind) * ATTEMPTS);
      const all = [clusters.reference, ...clusters.subjects];
      const [reference, ...ours] = await retryOnGossipRace(own, (tag) =>
        Promise.all(all.map((cluster) => runCase(cluster, kind, tag))),
      );
      for (const [i, result] of ours.entries()) expectSame(result, reference!.outcome, kind, mixes[i]![0]);
    });
  });
  return () => clusters;
}

async function runCase(cluster: FixtureCluster, kind: FixCase, { tag, slot }: Tag): Promise<FixResult> {
  const fixture = new SlotFixture(cluster, slot, tag);
  let undo = kind.undo;
  try {
    await kind.make(fixture);
    const result = await checkAndFix(fixture, ENTRY, kind);
    undo = undefined; // checkAndFix has already called `undo`
    return kind.anyOwner === true ? { ...result, outcome: forAnyOwner(result.outcome) } : result;
  } finally {
    await undo?.(fixture);
    await clear(fixture, "A");
  }
}

function expectSame(result: FixResult, reference: Outcome, kind: FixCase, source: Kind): void {
  const ours = result.outcome;
  const isOurs = source !== "redis" && !subjectIsRedis();
  if (kind.keepsKeys === true && isOurs)
    return kind.outcome === "fixed"
      ? expectFixed(result, { ...kind, lost: [] })
      : expectKept(ours, reference);
  if (kind.outcome === "fixed") expectFixed(result, kind);
  else expect([ours.fix.code, ours.after.code]).not.toEqual([0, 0]);
  if (kind.closesAlone !== true || !isOurs) return expect(ours).toEqual(reference);
  // A slotmesh source has closed the slot by itself before the fix, so compare only the final state.
  const { before, fix, ...end } = ours;
  expect([before.code, fix.code]).toEqual([0, 0]);
  expect(end).toEqual({ after: reference.after, slot: reference.slot, keys: reference.keys });
}

/**
 * Checks a case that `fix` cannot repair, in which A loses the slot to D while A still has the slot's keys. A
 * redis-server deletes those keys. slotmesh must keep them on A and mark the slot as importing, so that a
 * later `fix` can recover them. The rest of the result must be the same as with Redis.
 */
function expectKept(ours: Outcome, reference: Outcome): void {
  expect([ours.before, ours.fix]).toEqual([reference.before, reference.fix]);
  const places = Object.entries(ours.keys).map(([suffix, place]) => `${suffix} at ${place[0]}`);
  expect(places.toSorted()).toEqual(SlotFixture.SAMPLES.map((suffix) => `${suffix} at A`).toSorted());
  expect({ ...ours.slot, A: "" }).toEqual({ ...reference.slot, A: "" });
  expect(ours.slot["A"]).toMatch(/^owner D \[\d+-<-D\]$/);
}

/**
 * Checks what must hold for both Redis and slotmesh after a repair: the slot has one owner, and every key of
 * the slot is on that owner only. Only the keys in `lost` may be missing.
 */
function expectFixed({ outcome, output }: FixResult, { lost = [] }: FixCase): void {
  const { before, fix, after, slot, keys } = outcome;
  const outputs = [before.lines.join("\n"), output, after.lines.join("\n"), JSON.stringify({ slot, keys })];
  const details = outputs.join("\n--\n");
  expect([fix.code, after.code], details).toEqual([0, 0]);
  expect(isSettled(slot)).toBe(true);
  const [owner] = Object.values(slot).map((state) => state.replace("owner ", ""));
  const places = Object.values(keys).map((place) => place.replace(/:\w{40}$/, ""));
  expect(
    places.filter((place) => place !== owner),
    details,
  ).toEqual([]);
  if (before.lines.some((line) => line.startsWith("[OK] 0 keys "))) return;
  expect(
    SlotFixture.SAMPLES.filter((suffix) => !(suffix in keys)),
    details,
  ).toEqual([...lost]);
}
