// The preparations of stream commands: the time index for a group's first XREADGROUP CLAIM, and the plan of a long
// XTRIM or XADD under DELREF or ACKED.
import { recordBytes } from "../../../engine/record.ts";
import { soon } from "../../../io/clock.ts";
import type { LogRecord } from "../../../log/mutation-log.ts";
import type { Parts } from "../parts.ts";
import { advance, type Preparation, type Preparer } from "./preparer.ts";

/** The engine maintains a partial index, so the stream may change meanwhile. */
export function claimIndexer({
  args,
  keys: { streamSteps },
  memory,
}: Parts<"args" | "keys" | "memory">): Preparer {
  return {
    isNeeded: () => streamSteps.nextKeyToIndex() !== 0,
    begin() {
      const { database } = memory;
      const group = args.bytes(streamSteps.groupArgument);
      const unindexed: Uint8Array[] = [];
      for (let at = streamSteps.nextKeyToIndex(); at !== 0; at = streamSteps.nextKeyToIndex(at))
        unindexed.push(args.bytes(at));
      return {
        step() {
          memory.database = database;
          if (!streamSteps.indexPendingIds(unindexed.at(-1)!, group)) unindexed.pop();
          return unindexed.length > 0;
        },
      };
    },
  };
}

type TrimParts = Parts<"args" | "changes" | "keys" | "memory">;

/** The host's part of the engine's trim plan: the XACK or XDEL records that its steps have produced. */
class TrimPlan implements Preparation {
  readonly lockedKey: Uint8Array;
  isStepping = true;
  readonly #database: number;
  readonly #hasRecords: boolean;
  #blocks: Uint8Array[] = [];

  constructor(private readonly parts: TrimParts) {
    const { args, changes, keys, memory } = parts;
    this.lockedKey = args.bytes(1);
    this.#database = memory.database;
    this.#hasRecords = changes.isLogged;
    keys.streamSteps.beginTrimPlan(this.#hasRecords);
    changes.plannedRecords = this;
  }

  /** True if the log has gained its first reader since the plan began. */
  get lacksRecords(): boolean {
    return !this.#hasRecords && this.parts.changes.isLogged;
  }

  step(): boolean {
    const { keys, memory } = this.parts;
    this.isStepping = false;
    if (this.lacksRecords) {
      this.close();
      return false;
    }
    memory.database = this.#database;
    this.isStepping = keys.streamSteps.continueTrimPlan(this.lockedKey);
    const records = recordBytes(memory);
    if (records.length > 0) this.#blocks.push(records.slice());
    return this.isStepping;
  }

  take(): LogRecord | undefined {
    const at = this.parts.keys.streamSteps.takePlannedOffset();
    if (at < 0 || this.#blocks.length === 0) return undefined;
    const record = recordBytes(this.parts.memory);
    return { head: record.slice(0, at), blocks: this.#blocks, tail: record.slice(at) };
  }

  close(): void {
    const { changes, keys } = this.parts;
    if (changes.plannedRecords !== this) return;
    changes.plannedRecords = undefined;
    keys.streamSteps.dropTrimPlan();
    this.isStepping = false;
    this.#blocks = [];
  }
}

export class TrimPlanner {
  readonly forAdd = this.#preparer(true);
  readonly forTrim = this.#preparer(false);
  /** The latest plan. The engine has one at a time. */
  #plan: TrimPlan | undefined;

  constructor(private readonly parts: TrimParts) {}

  /** Plans the current request in one step, unless it has a plan or another request's plan is being made. */
  planNow(isAdd: boolean): void {
    const { streamSteps } = this.parts.keys;
    if (this.#plan?.isStepping === true || !streamSteps.isLongTrim(isAdd)) return;
    if (streamSteps.hasTrimPlan() && this.#plan?.lacksRecords === false) return;
    const plan = this.#begin();
    advance(plan, Infinity);
    soon(() => plan.close());
  }

  #preparer(isAdd: boolean): Preparer {
    return { isNeeded: () => this.parts.keys.streamSteps.isLongTrim(isAdd), begin: () => this.#begin() };
  }

  #begin(): TrimPlan {
    this.#plan?.close();
    return (this.#plan = new TrimPlan(this.parts));
  }
}
