// What the commands of a replication stream mean for the target. All database numbers are those of the source.
import type { Args } from "../../../engine/args.ts";
import type { IndexChange } from "../../../rdb/indexes/stored-index.ts";

export interface KeyName {
  readonly database: number;
  readonly key: Uint8Array;
}

/** A command that has the same effect on the target, provided that its inputs are equal there. */
export interface Replay {
  readonly type: "replay";
  readonly database: number;
  readonly slot: number;
  readonly request: Uint8Array;
  /** The keys whose previous values affect the result. */
  readonly inputs: readonly Uint8Array[];
  readonly outputs: readonly Uint8Array[];
  /** The expiry times that the command gives to its outputs or their fields, in Unix milliseconds. */
  readonly expiries: readonly number[];
  /**
   * - `removal`: DEL, UNLINK or HDEL, which a master also propagates for an expiry.
   * - `transfer`: the output inherits the input's expiry times, as in RENAME.
   * - `claim`: an XCLAIM whose effect on the group's counter is not in the stream. See group-counters.ts.
   * - `idempotent`: an XADD whose entry the target may have already. See idempotent-adds.ts.
   */
  readonly effect: "removal" | "transfer" | "claim" | "idempotent" | "other";
}

export type Change =
  | Replay
  /** The target cannot repeat the command, so the keys must be read from the source. */
  | { readonly type: "recopy"; readonly keys: readonly KeyName[] }
  /** The command is not in the command table, so only the source knows its keys. */
  | { readonly type: "unknown"; readonly database: number; readonly args: Args }
  | { readonly type: "libraries" }
  | { readonly type: "index"; readonly change: IndexChange }
  /** A command of RediSearch that concerns an index, as byte strings. */
  | { readonly type: "rediSearch"; readonly command: readonly string[] };

/** The changes of one command or transaction. */
export interface Unit {
  readonly changes: readonly Change[];
  /** The replication offset after the unit. */
  readonly endOffset: number;
}
