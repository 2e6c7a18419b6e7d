// Executes a resharding plan with atomic slot migration (CLUSTER MIGRATESLOTS), one batch of slots at a time.
// The masters transfer the data; this code only starts each batch and polls its status. The command can
// therefore be interrupted at any time: the current batch finishes by itself, and the next run plans from the
// resulting state.
import { rangesOf, rangeWords } from "../../cluster/bus/slot-bitmap.ts";
import { nowMs, pause } from "../../io/clock.ts";
import { OperatorError } from "../operator-error.ts";
import { copyFunctions } from "../functions.ts";
import type { Dialogue } from "../dialogue.ts";
import { type Job, jobsIn } from "./jobs.ts";
import type { Capacity } from "./memory/capacity.ts";
import { requireCommand, requirePeerAccess } from "./permissions.ts";
import { ignoreErrorReply, type LiveCluster, type LiveNode, NodeReplyError } from "../live-cluster.ts";
import { splitIntoBatches, type Master, type SlotMove, sumOf } from "./slot-plan.ts";
import { exportsOf, type Survey } from "./survey.ts";
import { count, countOf } from "../counts.ts";
import { duration, moveText, planText, progressOf, rangesText } from "./texts.ts";
import { redisCliFor } from "../redis-cli.ts";

/** A batch of this size takes a few seconds, which bounds the work that is repeated after a failure. */
export const MAX_KEYS_PER_BATCH = 100_000;
const FIRST_POLL_MS = 5;
const MAX_POLL_MS = 200;
const RESUME = "Run the same command again to resume.";

type CommandWrapper = (commands: readonly string[]) => readonly string[];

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
  readonly #moves: readonly SlotMove[];
  readonly #slots: number;
  readonly #keys: number;
  #movedSlots = 0;
  #movedKeys = 0;
  /** The batch that is being migrated. */
  #batch: SlotMove | undefined;

  constructor(
    private readonly cluster: LiveCluster,
    private readonly survey: Survey,
    private readonly masters: readonly Master[],
    private readonly dialogue: Dialogue,
    private readonly plan: Plan,
  ) {
    this.#moves = plan.moves;
    this.#slots = this.#moves.reduce((sum, { slots }) => sum + slots.length, 0);
    this.#keys = this.#moves.reduce((sum, move) => sum + this.#keysOf(move), 0);
  }

  get isEmpty(): boolean {
    return this.#moves.length === 0;
  }

  get text(): string {
    const { load, notes, capacity } = this.plan;
    const { keys, bytes, nameOf } = this.survey;
    const table = planText(this.masters, this.#moves, keys, nameOf, {
      bytes: capacity && bytes,
      loads: load?.fractions,
    });
    const verdict =
      this.isEmpty && load?.isUneven ? ["The load is uneven, but no available move would improve it."] : [];
    return [table, ...notes, ...verdict].join("\n");
  }

  get size(): string {
    return `${count(this.#slots, "slot")} with ${count(this.#keys, "key")}`;
  }

  /**
   * Rejects with an OperatorError if a master in the plan does not support atomic slot migration, for example
   * because it is a redis-server, or if a move is between slotmesh and Valkey. The error lists equivalent
   * `redis-cli --cluster` commands.
   * @param wrapCommands adds the redis-cli commands that must run before or after the `reshard` commands
   */
  async check(wrapCommands: CommandWrapper = (commands) => commands): Promise<void> {
    const ids = new Set(this.#moves.flatMap(({ source, target }) => [source, target]));
    const valkeyIds = new Set<string>();
    for (const id of ids) {
      const node = this.cluster.node(id);
      if ((await exportsOf(node)) === undefined)
        throw this.#unsupportedError(
          node,
          "does not support CLUSTER MIGRATESLOTS; it may be a redis-server",
          wrapCommands,
        );
      if (await isValkey(node)) valkeyIds.add(id);
    }
    const mixed = this.#moves.find(({ source, target }) => valkeyIds.has(source) !== valkeyIds.has(target));
    if (mixed === undefined) return;
    const node = this.cluster.node(valkeyIds.has(mixed.source) ? mixed.source : mixed.target);
    throw this.#unsupportedError(
      node,
      "runs Valkey, which migrates slots atomically only to and from Valkey",
      wrapCommands,
    );
  }

  #unsupportedError(node: LiveNode, reason: string, wrapCommands: CommandWrapper): OperatorError {
    const refusal = `${node.address} ${reason}. Nothing was changed.`;
    // redis-cli chooses the slots itself, so it cannot carry out a plan by load.
    if (this.plan.load !== undefined) return new OperatorError(refusal);
    const commands = this.#moves.map(
      ({ source, target, slots }) =>
        `reshard ${node.address} --cluster-from ${source} --cluster-to ${target} --cluster-slots ${slots.length} --cluster-yes`,
    );
    const redisCli = redisCliFor(this.cluster.entry.target);
    const lines = wrapCommands(commands).map((command) => `\n  ${redisCli} --cluster ${command}`);
    return new OperatorError(`${refusal} Use redis-cli to move the slots key by key:${lines.join("")}`);
  }

  /** @param beforeBatch can delay the next batch, or end the run by rejecting */
  async run(beforeBatch?: () => Promise<unknown>): Promise<void> {
    if (this.isEmpty) return;
    const startedAtMs = nowMs();
    this.dialogue.interruptMessage = () => this.#interruptMessage();
    await this.#checkPermissions();
    await this.#provideFunctions();
    for (const move of this.#moves) {
      for (const batch of this.#batchesOf(move)) {
        await beforeBatch?.();
        await this.#moveBatch(batch, startedAtMs).catch((error: unknown) => {
          if (!(error instanceof OperatorError)) throw error;
          throw new OperatorError(`${error.message}\n${this.#progressSummary(adviceFor(error.message))}`, {
            cause: error,
          });
        });
        this.#batch = undefined;
        this.#movedSlots += batch.slots.length;
        this.#movedKeys += this.#keysOf(batch);
        this.#showProgress(0, startedAtMs);
      }
    }
    this.dialogue.printLine(`Moved ${this.size} in ${duration((nowMs() - startedAtMs) / 1000)}.`);
  }

  #batchesOf(move: SlotMove): SlotMove[] {
    const { keys, bytes } = this.survey;
    const maxBytes = this.plan.capacity?.maxBatchBytes(move.target) ?? Infinity;
    return splitIntoBatches(move, keys, MAX_KEYS_PER_BATCH).flatMap((batch) =>
      splitIntoBatches(batch, bytes, maxBytes),
    );
  }

  /** The first move needs no check, because it fails before anything has moved. */
  async #checkPermissions(): Promise<void> {
    for (const { source, target } of this.#moves.slice(1)) {
      const node = this.cluster.node(source);
      await requireCommand(node, "MIGRATESLOTS", "SLOTSRANGE", "none", "none", "NODE", "none");
      if (!(await isValkey(node))) await requirePeerAccess(node, this.cluster.node(target));
    }
  }

  /**
   * Copies the function libraries (FUNCTION LOAD) to each master that is about to receive its first slots.
   * Such a master may have joined by a plain CLUSTER MEET, which copies no functions. It needs the functions
   * before clients reach it.
   */
  async #provideFunctions(): Promise<void> {
    const { cluster, dialogue, survey } = this;
    for (const { id, slots } of this.masters) {
      const source = this.#moves.find(({ target }) => target === id)?.source;
      if (slots.length > 0 || source === undefined) continue;
      try {
        await copyFunctions(
          cluster.node(source),
          cluster.node(id),
          (reason) => dialogue.printLine(reason),
          "keep",
        );
      } catch (error) {
        // The FUNCTION command may be renamed or forbidden. The slots can still be moved, so only print a
        // message.
        if (!(error instanceof NodeReplyError)) throw error;
        dialogue.printLine(`Functions were not copied to ${survey.nameOf(id)}: ${error.message}`);
      }
    }
  }

  async #moveBatch(batch: SlotMove, startedAtMs: number): Promise<void> {
    const source = this.cluster.node(batch.source);
    const before = new Set((await exportsOf(source))?.map(({ name }) => name));
    const ranges = rangesOf(batch.slots);
    const words = rangeWords(ranges);
    await source.ask("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", ...words, "NODE", batch.target);
    this.#batch = batch;
    for (let waitMs = FIRST_POLL_MS; ; waitMs = Math.min(waitMs * 1.5, MAX_POLL_MS)) {
      await pause(waitMs);
      const job = (await exportsOf(source))?.find(
        ({ name, target }) => !before.has(name) && target === batch.target,
      );
      if (job?.state === "success") return;
      if (job?.state !== "active") throw await this.#failureError(batch, job);
      this.#showProgress(job.keysSent ?? 0, startedAtMs);
    }
  }

  async #failureError(batch: SlotMove, job: Job | undefined): Promise<OperatorError> {
    const { nameOf } = this.survey;
    const reason =
      job === undefined ? "the source no longer lists the migration" : `${job.state}: ${job.message}`;
    // Valkey and older releases close the connection without sending their error to the source.
    const imports = await this.cluster
      .node(batch.target)
      .ask("CLUSTER", "GETSLOTMIGRATIONS")
      .catch(() => null);
    const cause = jobsIn(imports, "IMPORT").find(({ name }) => name === job?.name)?.message ?? "";
    const detail = job?.state !== "failed" || reason.includes(cause) ? "" : `; the target reports: ${cause}`;
    return new OperatorError(
      `the migration of slots ${rangesText(rangesOf(batch.slots))} from ${nameOf(batch.source)} to ${nameOf(batch.target)} did not complete: ${reason}${detail}`,
    );
  }

  #showProgress(keysSent: number, startedAtMs: number): void {
    const elapsedMs = nowMs() - startedAtMs;
    const progress =
      this.#keys === 0
        ? progressOf(this.#movedSlots, this.#slots, "slot", elapsedMs)
        : progressOf(Math.min(this.#keys, this.#movedKeys + keysSent), this.#keys, "key", elapsedMs);
    this.dialogue.showProgress(progress);
  }

  #interruptMessage(): string {
    const { keys, nameOf } = this.survey;
    const inProgress =
      this.#batch && `Still migrating in the background: ${moveText(this.#batch, keys, nameOf)}`;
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

/** Repeating the command does not help if memory or a permission is missing. */
function adviceFor(failure: string): string {
  if (/\bOOM\b|fits in/.test(failure))
    return "The target needs more free memory before the remaining slots can move.";
  if (/AUTH\b|NOPERM|WRONGPASS/.test(failure))
    return "The remaining slots can move once your user, and the masteruser and masterauth of the source, have access.";
  return RESUME;
}

async function isValkey(node: LiveNode): Promise<boolean> {
  const info = await node.text("INFO", "server").catch(ignoreErrorReply);
  return info?.includes("\nvalkey_version:") === true;
}
