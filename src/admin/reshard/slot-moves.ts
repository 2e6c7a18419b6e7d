// Executes a resharding plan, one batch of slots at a time, with the method that each pair of masters supports
// (transfer/). The command can be interrupted at any time. An atomic batch finishes by itself, a key-by-key batch
// is finished before the command ends, and the next run plans from the resulting state.
import { count, countOf, duration } from "../../base/numbers.ts";
import { rangesOf } from "../../base/slot-bitmap.ts";
import { NodeReplyError, OperatorError } from "../../client/errors.ts";
import { readOptionalInfo } from "../../client/info.ts";
import { steadyMs, waitAtMost } from "../../io/clock.ts";
import { MODULE_TYPES } from "../../rdb/module-types.ts";
import { numberIn } from "../../resp/info-fields.ts";
import { copyFunctions } from "../functions.ts";
import { isAlive, type LiveCluster } from "../live-cluster.ts";
import { rangesText } from "../node-view.ts";
import { CLEANUP_TIMEOUT_MS, type OperatorUi, progressOf } from "../operator-ui.ts";
import { checkPinnedMove } from "../pinned/guards.ts";
import type { Capacity } from "./memory/capacity.ts";
import { requireMoveAccess } from "./permissions.ts";
import { ONE_PER_SLOT } from "./size/planner.ts";
import { applyMoves, splitIntoBatches, type Master, type SlotMove, sumOf } from "./slot-plan.ts";
import type { SlotSurvey } from "./survey.ts";
import { moveText, planTable } from "./texts.ts";
import { exportSlots, importSlots, IncompleteMigration, type OnProgress } from "./transfer/atomic.ts";
import {
  type Dialect,
  dialectOf,
  type Method,
  methodOf,
  type MoveEnd,
  type Pair,
} from "./transfer/dialect.ts";
import { KeyByKeyMigration, MAX_GROUP, MAY_BE_OPEN } from "./transfer/key-by-key.ts";
import { findObstacle, missingReplicas } from "./transfer/obstacles.ts";
import { saveTarget } from "./transfer/target-save.ts";

/** An atomic batch of this size takes a few seconds, which bounds the work that is repeated after a failure. */
export const MAX_KEYS_PER_BATCH = 100_000;
/** The time for which an interruption waits for open slots. The caller's own cleanup needs the rest. */
const FINISH_TIMEOUT_MS = CLEANUP_TIMEOUT_MS - 1000;
const RESUME = "Run the same command again to resume.";
const KEY_BY_KEY_NOTE =
  "While a slot moves key by key, clients get ASK redirections, and multi-key commands may get TRYAGAIN.";

export interface Plan {
  readonly moves: readonly SlotMove[];
  /** Warnings, and sentences about what limits the plan. */
  readonly notes: readonly string[];
  /** Present if the sizes of the slots were measured. */
  readonly capacity?: Capacity;
  /** Present in a plan by load. */
  readonly load?: {
    /** Each slot's fraction of all requests. */
    readonly fractions: Float64Array;
    /** True if a master is outside the tolerance before the moves. */
    readonly isUneven: boolean;
  };
}

export class SlotMoves {
  /** The interrupted moves, followed by `#planned`. */
  readonly #moves: readonly SlotMove[];
  readonly #planned: readonly SlotMove[];
  readonly #slots: number;
  readonly #keys: number;
  /** The dialects by node ID, which `check` reads. */
  readonly #dialects = new Map<string, Dialect>();
  /** A sentence for each target that would refuse writes to its new slots. */
  #replicaWarnings: readonly string[] = [];
  #databaseNotes: readonly string[] = [];
  #movedSlots = 0;
  #movedKeys = 0;
  /** The batch that is being migrated. */
  #current:
    { readonly batch: SlotMove; readonly method: Method; readonly ended: Promise<unknown> } | undefined;
  #isInterrupted = false;

  constructor(
    private readonly cluster: LiveCluster,
    private readonly survey: SlotSurvey,
    private readonly masters: readonly Master[],
    private readonly ui: OperatorUi,
    private readonly plan: Plan,
  ) {
    this.#planned = [...plan.moves, ...returnMoves(survey.unfinished, masters, plan.moves)];
    this.#moves = [...survey.unfinished, ...this.#planned];
    this.#slots = this.#moves.reduce((sum, { slots }) => sum + slots.length, 0);
    this.#keys = this.#moves.reduce((sum, move) => sum + this.#keysOf(move), 0);
  }

  get isEmpty(): boolean {
    return this.#moves.length === 0;
  }

  /** After `check`, the text marks the moves that are key by key. */
  get text(): string {
    const { load, notes, capacity } = this.plan;
    const { keys, bytes, nameOf, unfinished } = this.survey;
    const table = planTable(applyMoves(this.masters, unfinished), this.#planned, keys, nameOf, {
      bytes: capacity && bytes,
      loads: load?.fractions,
    });
    const isKeyByKey = (move: SlotMove): boolean =>
      this.#dialects.size > 0 && this.#methodOf(move) === "key by key";
    return [
      ...unfinished.map((move) => `Finish the interrupted migration of ${moveText(move, keys, nameOf)}`),
      ...table,
      ...this.#planned.map(
        (move) => moveText(move, keys, nameOf) + (isKeyByKey(move) ? " (key by key)" : ""),
      ),
      ...(this.#planned.some(isKeyByKey) ? [KEY_BY_KEY_NOTE] : []),
      ...this.#databaseNotes,
      ...notes,
      ...this.#replicaWarnings.map((warning) => `Warning: ${warning}`),
      ...(this.isEmpty && load?.isUneven
        ? ["The load is uneven, but no available move would improve it."]
        : []),
    ].join("\n");
  }

  get size(): string {
    return `${count(this.#slots, "slot")} with ${count(this.#keys, "key")}`;
  }

  /**
   * Chooses the method of each move. Rejects with an OperatorError if a key-by-key move is known to fail, for
   * example because the target cannot read the source's values, or if a pinned database could not follow its slot.
   * @param joiningId a new node that gets `cluster-pinned-databases` before the moves
   */
  async check(joiningId?: string): Promise<void> {
    const notes = this.#moves.map((move) => checkPinnedMove(this.cluster, this.survey, move, joiningId));
    this.#databaseNotes = (await Promise.all(notes)).flat();
    for (const id of new Set(this.#moves.flatMap(({ source, target }) => [source, target])))
      this.#dialects.set(id, await dialectOf(this.cluster.node(id)));
    for (const move of this.#moves) {
      if (this.#methodOf(move) !== "key by key") continue;
      const obstacle = await findObstacle(this.#pairOf(move), move.slots, this.survey.keys);
      if (obstacle !== undefined) throw new OperatorError(`${obstacle} Nothing was changed.`);
    }
    this.#replicaWarnings = await this.#findMissingReplicas();
  }

  /** @param names the directives to check. Default: all that require replicas. */
  async #findMissingReplicas(names?: readonly string[]): Promise<string[]> {
    const sentences = Array.from(new Set(this.#moves.map(({ target }) => target)), (id) => {
      const replicas = this.survey.nodes.filter((line) => line.masterId === id && isAlive(line));
      return missingReplicas(this.cluster.node(id), names, replicas.length);
    });
    return (await Promise.all(sentences)).filter((sentence) => sentence !== undefined);
  }

  /**
   * An import waits for the acknowledgements of the target's replicas. `check` only warns, because `add-node` must
   * still introduce the new master: no replica can attach to it earlier.
   */
  async #requireReplicas(): Promise<void> {
    const [obstacle] =
      this.#replicaWarnings.length === 0 ? [] : await this.#findMissingReplicas(["cluster-write-acks"]);
    if (obstacle !== undefined) throw new OperatorError(`${obstacle} No slots were moved.`);
  }

  /** @param beforeBatch can delay the next batch, or end the run by rejecting */
  async run(beforeBatch?: () => Promise<unknown>): Promise<void> {
    if (this.isEmpty) return;
    const { ui } = this;
    const startedAtMs = steadyMs();
    ui.interruptMessage = () => this.#interruptMessage();
    const { cleanUp } = ui;
    ui.cleanUp = () => this.#interrupt().then(cleanUp);
    try {
      if (this.#dialects.size === 0) await this.check();
      await this.#requireReplicas();
      await this.#checkPermissions();
      await this.#provideFunctions();
      for (const move of this.#moves) await this.#runMove(move, startedAtMs, beforeBatch);
      await this.#stopIfInterrupted();
    } finally {
      ui.cleanUp = cleanUp;
    }
    ui.printLine(`Moved ${this.size} in ${duration((steadyMs() - startedAtMs) / 1000)}.`);
  }

  #pairOf({ source, target }: SlotMove): Pair {
    const endOf = (id: string): MoveEnd => ({
      node: this.cluster.node(id),
      dialect: this.#dialects.get(id)!,
    });
    return { source: endOf(source), target: endOf(target) };
  }

  #methodOf(move: SlotMove): Method {
    return this.survey.unfinished.includes(move) ? "key by key" : methodOf(this.#pairOf(move));
  }

  async #runMove(move: SlotMove, startedAtMs: number, beforeBatch?: () => Promise<unknown>): Promise<void> {
    const method = this.#methodOf(move);
    const onProgress: OnProgress = (keysSent) => this.#showProgress(keysSent, startedAtMs);
    // A slotmesh node saves by itself during an atomic migration.
    const { target } = this.#pairOf(move);
    const needsSave = method === "key by key" || target.dialect !== "slotmesh";
    for (const batch of this.#batchesOf(move, method)) {
      await beforeBatch?.();
      await this.#stopIfInterrupted();
      const moving = this.#moveBatch(batch, method, onProgress);
      this.#current = { batch, method, ended: Promise.allSettled([moving]) };
      try {
        await moving.finally(() => (this.#current = undefined));
      } catch (error) {
        if (!(error instanceof OperatorError)) throw error;
        // The earlier keys have left the source. The first failure is the one to report.
        if (needsSave) await Promise.allSettled([saveTarget(target.node)]);
        throw this.#failureError(batch, error);
      }
      onProgress(0);
    }
    if (needsSave) await saveTarget(target.node);
    // These methods end before the other nodes know the new owner, which the next move may depend on.
    if (method !== "MIGRATESLOTS") await this.cluster.untilAgreed();
  }

  #batchesOf(move: SlotMove, method: Method): SlotMove[] {
    const { keys, bytes } = this.survey;
    const isAtomic = method !== "key by key";
    const maxBytes = this.plan.capacity?.maxBatchBytes(move.target) ?? Infinity;
    return splitIntoBatches(move, keys, isAtomic ? MAX_KEYS_PER_BATCH : MAX_GROUP.keys)
      .flatMap((batch) => splitIntoBatches(batch, bytes, maxBytes))
      .flatMap((batch) => (isAtomic ? batch : splitIntoBatches(batch, ONE_PER_SLOT, MAX_GROUP.slots)));
  }

  async #moveBatch(batch: SlotMove, method: Method, onProgress: OnProgress): Promise<void> {
    const pair = this.#pairOf(batch);
    const onMoved = (slots: readonly number[]): void => {
      this.#movedSlots += slots.length;
      this.#movedKeys += sumOf(slots, this.survey.keys);
    };
    if (method === "key by key")
      return await new KeyByKeyMigration(pair, onMoved).move(batch.slots, onProgress);
    await (method === "MIGRATESLOTS" ? exportSlots : importSlots)(pair, batch.slots, onProgress);
    onMoved(batch.slots);
  }

  async #checkPermissions(): Promise<void> {
    for (const [i, move] of this.#moves.entries()) {
      const method = this.#methodOf(move);
      // An atomic first move needs no check, because it fails before anything has moved.
      if (i > 0 || method === "key by key") await requireMoveAccess(this.#pairOf(move), method);
    }
  }

  /**
   * Copies the function libraries (FUNCTION LOAD) to each master that is about to receive its first slots.
   * Such a master may have joined by a plain CLUSTER MEET, which copies no functions. It needs the functions
   * before clients reach it.
   */
  async #provideFunctions(): Promise<void> {
    const { cluster, survey } = this;
    for (const { id, slots } of this.masters) {
      const source = this.#moves.find(({ target }) => target === id)?.source;
      if (slots.length > 0 || source === undefined) continue;
      try {
        await copyFunctions(cluster.node(source), cluster.node(id), "keep");
      } catch (error) {
        if (!(error instanceof NodeReplyError)) throw error;
        // FUNCTION may be unknown, renamed or denied, which is harmless if there are no libraries.
        const info = await readOptionalInfo(cluster.node(source), "memory");
        if (info.size === 0 || numberIn(info, "number_of_libraries") > 0)
          throw new OperatorError(
            `cannot copy the functions to ${survey.nameOf(id)}, so no slots were moved: ${error.message}`,
          );
      }
    }
  }

  #failureError(batch: SlotMove, error: OperatorError): OperatorError {
    const { nameOf } = this.survey;
    const failure =
      error instanceof IncompleteMigration
        ? `the migration of slots ${rangesText(rangesOf(batch.slots))} from ${nameOf(batch.source)} to ${nameOf(batch.target)} did not complete: ${error.message}`
        : error.message;
    return new OperatorError(`${failure}\n${this.#progressSummary(adviceFor(failure))}`, { cause: error });
  }

  #showProgress(keysSent: number, startedAtMs: number): void {
    const elapsedMs = steadyMs() - startedAtMs;
    const progress =
      this.#keys === 0
        ? progressOf(this.#movedSlots, this.#slots, "slot", elapsedMs)
        : progressOf(Math.min(this.#keys, this.#movedKeys + keysSent), this.#keys, "key", elapsedMs);
    this.ui.showProgress(progress);
  }

  /** Prevents further batches, and waits for the open slots of a key-by-key batch. */
  async #interrupt(): Promise<void> {
    this.#isInterrupted = true;
    if (this.#current?.method !== "key by key") return;
    await waitAtMost(FINISH_TIMEOUT_MS, this.#current.ended);
    if (this.#current !== undefined)
      this.ui.printLine("These slots are still open. The next run finishes their migration.");
  }

  /** After an interruption, waits for the UI to end the operation, which would otherwise report a failure. */
  async #stopIfInterrupted(): Promise<void> {
    if (!this.#isInterrupted) return;
    await this.cluster.pause(2 * CLEANUP_TIMEOUT_MS);
    throw new OperatorError(this.#interruptMessage());
  }

  #interruptMessage(): string {
    const { keys, nameOf } = this.survey;
    const current = this.#current;
    const label = current?.method === "key by key" ? "Finishing" : "Still migrating in the background";
    const inProgress = current && `${label}: ${moveText(current.batch, keys, nameOf)}`;
    return ["Interrupted.", inProgress, this.#progressSummary()].filter(Boolean).join("\n");
  }

  #progressSummary(advice = RESUME): string {
    return (
      `Moved so far: ${countOf(this.#movedSlots, this.#slots, "slot")}, with ${count(this.#movedKeys, "key")}. ` +
      advice
    );
  }

  #keysOf({ slots }: SlotMove): number {
    return sumOf(slots, this.survey.keys);
  }
}

/** Returns the moves that take the slots of interrupted migrations back from a master that must end up empty. */
function returnMoves(
  unfinished: readonly SlotMove[],
  masters: readonly Master[],
  planned: readonly SlotMove[],
): SlotMove[] {
  const plannedSlots = new Set(unfinished.length === 0 ? [] : planned.flatMap(({ slots }) => slots));
  return unfinished
    .filter(({ target }) => masters.some(({ id, weight }) => id === target && weight === 0))
    .map(({ source, target, slots }) => ({
      source: target,
      target: source,
      slots: slots.filter((slot) => !plannedSlots.has(slot)),
    }))
    .filter(({ slots }) => slots.length > 0);
}

/** Repeating the command does not help if memory, a permission or a replica is missing. */
function adviceFor(failure: string): string {
  if (/\bOOM\b|fits in/.test(failure))
    return "The target needs more free memory before the remaining slots can move.";
  if (/AUTH\b|NOPERM|WRONGPASS/.test(failure))
    return "The remaining slots can move once your user, and the masteruser and masterauth of the source, have access.";
  if (failure.includes("NOREPLICAS"))
    return "The remaining slots can move once both masters have enough replicas to accept writes.";
  const lacksType = MODULE_TYPES.some(({ name }) => failure.includes(`(type ${name})`));
  if (lacksType || failure.includes("the source sent the unknown command"))
    return "The target lacks a type or a command of the source. Upgrade or replace it, then run the same command again.";
  if (/payload version|Bad data format|Protocol error|[Uu]nsupported/.test(failure))
    return "The target cannot store this value. Change or delete the key, then run the same command again.";
  if (failure.includes(MAY_BE_OPEN))
    return "Run the same command again: it resumes, or names a slot that needs repair first.";
  return RESUME;
}
