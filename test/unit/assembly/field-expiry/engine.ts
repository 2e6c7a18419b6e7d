// An in-process engine with the operations that the tests of hash field expiry share.
import * as abi from "../../../../assembly/abi.ts";
import type { Checks } from "../../../../src/engine/checked.ts";
import { InProcess, type Record, type InProcessOptions } from "../../../support/engine/inprocess.ts";
import { type Argument, type Plain, plain } from "../../../support/resp.ts";

export class Engine extends InProcess {
  constructor(options?: InProcessOptions) {
    super(options);
    this.memory.setU32(abi.STATE_HASH_MAX_ENTRIES, 128);
    this.memory.setU32(abi.STATE_HASH_MAX_VALUE, 64);
  }

  ask(...args: readonly Argument[]): Plain {
    return plain(this.run(...args).reply.value);
  }

  /** Runs a command as if it came from the master. */
  replay(...args: readonly Argument[]): Plain {
    return this.memory.withExpired(abi.EXPIRED_ALIVE, () => this.ask(...args));
  }

  /** Adds the fields `${prefix}0`, `${prefix}1`, … with a time to live. */
  fill(key: string, prefix: string, count: number, ttlMs: number): void {
    for (let from = 0; from < count; from += 500) {
      const pairs = Array.from({ length: Math.min(500, count - from) }, (_, i) => [
        `${prefix}${from + i}`,
        "value",
      ]);
      this.must("HSETEX", key, "PX", ttlMs, "FIELDS", pairs.length, ...pairs.flat());
    }
  }

  /** Runs active expiry until nothing is due. Returns the propagated commands. */
  expireAll(budget = 256): readonly Record[] {
    while (this.keys.expiry.expireFields(budget));
    return this.run("DBSIZE").records;
  }

  /** Returns a key's DUMP payload for a reader of an RDB version. Calls `between` after each small step. */
  dump(key: string, version: number, between = (): void => {}): Buffer {
    const dump = this.rdb.beginDump(this.keys.copyIn(Buffer.from(key)), version)!;
    const pieces: Buffer[] = [];
    while (dump.state === "open") {
      pieces.push(Buffer.from(dump.step(200)));
      if (dump.state === "open") between();
    }
    dump.close();
    return Buffer.concat(pieces);
  }

  defragment(): void {
    if (!this.memory.beginDefrag()) return;
    while (this.memory.defrag(100));
    this.memory.endDefrag();
  }

  /** Checks all invariants, if this is the debug engine. */
  check(): void {
    (this.memory.wasm as Partial<Checks>).checkAll?.();
  }
}
