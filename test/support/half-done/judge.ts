// Differential test of `redis-cli --cluster fix`. It sets up the same interrupted slot migration in a Redis
// cluster and in the clusters under test, runs `fix` on each, and compares the results.
import { beforeAll, describe, expect, test } from "bun:test";
import type { Scope } from "../cleanup.ts";
import { subjectIsRedis } from "../servers.ts";
import type { HalfDone } from "./kinds.ts";
import { clear, forAnyOwner, isSettled, checkAndFix, type FixResult, type Outcome } from "./outcome.ts";
import { ATTEMPTS, unlessOvertaken } from "./overtaken.ts";
import { Scene } from "./scene.ts";
import { Stage, type Kind, type Role } from "./stage.ts";
import { slotsOfTags, type Tag } from "./tags.ts";

const NODE_TIMEOUT_MS = 2000;
/** The node that redis-cli connects to. It is not the usual source (A) or target (B) of a migration. */
export const ENTRY = "C";
const SLOTS = { A: "0-5460", B: "5461-10922", C: "10923-16379", D: "16380-16383" };

/** The server implementation of node A, the migration source, and that of all other nodes. */
export type ClusterMix = readonly [source: Kind, others: Kind];

function rolesOf([source, others]: ClusterMix): Role[] {
  return Object.entries(SLOTS).map(([name, slots]) => ({
    name,
    slots,
    kind: name === "A" ? source : others,
  }));
}

export interface Stages {
  readonly reference: Stage;
  readonly subjects: readonly Stage[];
}

/** Starts the reference Redis cluster and the clusters under test. */
async function startStages(scope: Scope, mixes: readonly ClusterMix[]): Promise<Stages> {
  const all = [["redis", "redis"], ...mixes] as const;
  const stages: Stage[] = [];
  for (const make of all) stages.push(await Stage.start(scope, rolesOf(make), NODE_TIMEOUT_MS));
  const [reference, ...subjects] = stages;
  return { reference: reference!, subjects };
}

/** Declares one test for each case. Returns a getter for the clusters, for use by other tests in the file. */
export function judge(scope: Scope, mixes: readonly ClusterMix[], kinds: readonly HalfDone[]): () => Stages {
  let stages: Stages;
  let tags: Tag[];

  beforeAll(async () => {
    stages = await startStages(scope, mixes);
    const wanted = kinds.length * ATTEMPTS;
    const all = await slotsOfTags(stages.reference.node("A").client, wanted * 4 + 50);
    tags = all.filter(({ slot }) => slot <= 5460);
  }, 120_000);

  describe("redis-cli --cluster fix repairs an interrupted migration as it does with Redis", () => {
    test.each(kinds.map((kind) => [kind.name, kind] as const))("%s", async (_name, kind) => {
      const own = tags.slice(kinds.indexOf(kind) * ATTEMPTS);
      const all = [stages.reference, ...stages.subjects];
      const [reference, ...ours] = await unlessOvertaken(own, (tag) =>
        Promise.all(all.map((stage) => runCase(stage, kind, tag))),
      );
      for (const [i, result] of ours.entries()) expectSame(result, reference!.outcome, kind, mixes[i]![0]);
    });
  });
  return () => stages;
}

async function runCase(stage: Stage, kind: HalfDone, { tag, slot }: Tag): Promise<FixResult> {
  const scene = new Scene(stage, slot, tag);
  let undo = kind.undo;
  try {
    await kind.make(scene);
    const result = await checkAndFix(scene, ENTRY, kind);
    undo = undefined; // checkAndFix has already called it
    return kind.anyOwner === true ? { ...result, outcome: forAnyOwner(result.outcome) } : result;
  } finally {
    await undo?.(scene);
    await clear(scene, "A");
  }
}

function expectSame(result: FixResult, reference: Outcome, kind: HalfDone, source: Kind): void {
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
 * For a case that `fix` cannot repair, expects the same result as with Redis, except that the keys are still
 * on A for a later `fix`.
 */
function expectKept(ours: Outcome, reference: Outcome): void {
  expect([ours.before, ours.fix]).toEqual([reference.before, reference.fix]);
  const places = Object.entries(ours.keys).map(([suffix, place]) => `${suffix} at ${place[0]}`);
  expect(places.toSorted()).toEqual(Scene.SAMPLES.map((suffix) => `${suffix} at A`).toSorted());
  expect({ ...ours.slot, A: "" }).toEqual({ ...reference.slot, A: "" });
  expect(ours.slot["A"]).toMatch(/^owner D \[\d+-<-D\]$/);
}

/**
 * Checks the invariant for any server: a repaired slot has one owner, which has all its keys, and no other
 * node has any.
 */
function expectFixed({ outcome, output }: FixResult, { lost = [] }: HalfDone): void {
  const { before, fix, after, slot, keys } = outcome;
  const outputs = [before.lines.join("\n"), output, after.lines.join("\n"), JSON.stringify({ slot, keys })];
  const details = outputs.join("\n--\n");
  expect([fix.code, after.code], details).toEqual([0, 0]);
  expect(isSettled(slot)).toBe(true);
  const [owner] = Object.values(slot).map((stand) => stand.replace("owner ", ""));
  const places = Object.values(keys).map((place) => place.replace(/:\w{40}$/, ""));
  expect(
    places.filter((place) => place !== owner),
    details,
  ).toEqual([]);
  if (before.lines.some((line) => line.startsWith("[OK] 0 keys "))) return;
  expect(
    Scene.SAMPLES.filter((suffix) => !(suffix in keys)),
    details,
  ).toEqual([...lost]);
}
