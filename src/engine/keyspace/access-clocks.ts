// The LRU or LFU data of keys, for OBJECT and for the code that loads or restores keys.
import * as abi from "../../../assembly/abi.ts";
import type { Memory } from "../memory.ts";
import type { Bytes, Scratch } from "../scratch.ts";
import type { LookupMode } from "./lookup-mode.ts";

export class AccessClocks {
  constructor(
    private readonly memory: Memory,
    private readonly keyScratch: Scratch,
  ) {}

  /**
   * Returns the key's 24-bit access clock, or undefined if the key does not exist. The clock contains the
   * time of the last access in seconds, or the LFU data under an LFU policy.
   */
  accessClock(key: Bytes, mode: LookupMode = abi.LOOKUP_COUNTED): number | undefined {
    const { ptr, length } = this.keyScratch.copyIn(key);
    const clock = this.memory.wasm.clockOf(ptr, length, mode);
    return clock === -1 ? undefined : clock;
  }

  /**
   * Returns the seconds since the last access, or undefined if the key does not exist. Not meaningful under
   * an LFU policy.
   */
  idleSeconds(key: Bytes, mode: LookupMode = abi.LOOKUP_COUNTED): number | undefined {
    const clock = this.accessClock(key, mode);
    return clock === undefined ? undefined : (this.memory.getU32(abi.STATE_ACCESS_CLOCK) - clock) & 0xffffff;
  }

  /**
   * True under an LFU policy, where access clocks contain a frequency counter instead of the last access
   * time.
   */
  get isLfu(): boolean {
    return this.memory.getU32(abi.STATE_LFU) !== 0;
  }

  /**
   * Returns the logarithmic access frequency (0 to 255), or undefined if the key does not exist. Meaningful
   * only under an LFU policy.
   */
  frequency(key: Bytes): number | undefined {
    const clock = this.accessClock(key);
    return clock === undefined ? undefined : this.memory.wasm.frequencyNow(clock);
  }

  /**
   * Converts an idle time or frequency (from RESTORE or an RDB) to an access clock. An LFU policy uses
   * `frequency`, and any other policy uses `idleSeconds`. Returns undefined if the required field is missing.
   */
  clockFor(age: {
    readonly idleSeconds: number | undefined;
    readonly frequency: number | undefined;
  }): number | undefined {
    const now = this.memory.getU32(abi.STATE_ACCESS_CLOCK);
    if (this.isLfu) return age.frequency === undefined ? undefined : (now & 0xffff00) | age.frequency;
    if (age.idleSeconds === undefined) return undefined;
    return (now - Math.min(age.idleSeconds, 0xffffff)) & 0xffffff;
  }

  /** Runs `change`. The keys that `change` writes get `clock` as their access clock. */
  withAccessClock(clock: number, change: () => void): void {
    const now = this.memory.getU32(abi.STATE_ACCESS_CLOCK);
    this.memory.setU32(abi.STATE_ACCESS_CLOCK, clock);
    try {
      change();
    } finally {
      this.memory.setU32(abi.STATE_ACCESS_CLOCK, now);
    }
  }
}
