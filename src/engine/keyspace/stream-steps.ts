// The steps that precede a slow stream command: building a group's time index for XREADGROUP CLAIM, and planning a
// trim under DELREF or ACKED. See assembly/stream/claimindex.ts and trimplan.ts.
import type { Memory } from "../memory.ts";
import type { Scratch } from "../scratch.ts";

export class StreamSteps {
  constructor(
    private readonly memory: Memory,
    private readonly keyScratch: Scratch,
    private readonly valueScratch: Scratch,
  ) {}

  /**
   * Returns the argument index of the next key for which the current XREADGROUP would index many IDs, or 0.
   * @param argument the previous result. Default: find the first key.
   */
  nextKeyToIndex(argument = 0): number {
    return this.memory.wasm.nextKeyToIndex(argument);
  }

  /** The argument index of the group's name, after `nextKeyToIndex`. */
  get groupArgument(): number {
    return this.memory.wasm.readGroupArgument();
  }

  /** Extends a group's time index. Returns true if work remains. */
  indexPendingIds(key: Uint8Array, group: Uint8Array): boolean {
    const { ceiling, wasm } = this.memory;
    const at = this.keyScratch.copyIn(key);
    const name = this.valueScratch.copyIn(group);
    return ceiling.whileAdding(() => wasm.indexPendingIds(at.ptr, at.length, name.ptr, name.length)) !== 0;
  }

  /** Returns true if the current XADD or XTRIM would examine many entries. */
  isLongTrim(isAdd: boolean): boolean {
    return this.memory.wasm.isLongTrim(isAdd ? 1 : 0) !== 0;
  }

  /** Returns true if the current request has a valid plan. Call it directly after `isLongTrim`. */
  hasTrimPlan(): boolean {
    return this.memory.wasm.hasTrimPlan() !== 0;
  }

  /** Replaces the engine's plan with an empty one for the current request. Call it directly after `isLongTrim`. */
  beginTrimPlan(isLogged: boolean): void {
    this.memory.wasm.beginTrimPlan(isLogged);
  }

  /** Extends the plan, and leaves the step's records in the record buffer. Returns true if work remains. */
  continueTrimPlan(key: Uint8Array): boolean {
    const { ptr, length } = this.keyScratch.copyIn(key);
    return this.memory.wasm.continueTrimPlan(ptr, length) !== 0;
  }

  /** Returns where the plan's records belong in the last command's record, or -1 if it has applied no plan. */
  takePlannedOffset(): number {
    return this.memory.wasm.takePlannedOffset();
  }

  dropTrimPlan(): void {
    this.memory.wasm.dropTrimPlan();
  }
}
