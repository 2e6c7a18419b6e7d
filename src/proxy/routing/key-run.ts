// Decides whether a multi-key request can be split across shards, and locates its keys. Three forms can be
// split: `MSET key value ...`, `JSON.MGET key ... path`, and `MSETEX numkeys key value ... [options]`.
import { wrongArity } from "../../commands/refusal.ts";
import type { CommandSpec } from "../../commands/row.ts";
import type { CommandTable } from "../../commands/table.ts";
import type { Args } from "../../engine/args.ts";

/** The arguments [first, end) are the keys and their values. Any later arguments are options. */
export interface KeyRun {
  readonly first: number;
  readonly end: number;
  /** The number of arguments per key, including the key itself. */
  readonly step: number;
  /** True if the argument before the first key is the number of keys. */
  readonly isCounted: boolean;
}

/** Every part repeats the options, so their size is limited. */
const MAX_OPTIONS = 16;
const MAX_OPTION_BYTES = 32;
const MAX_PATH_BYTES = 4096;

export function canBeSplit(table: CommandTable, id: number): boolean {
  if (table.hasPlainKeys[id] === 1)
    return table.firstKey[id] === 1 && (table.lastKey[id] === -1 || table.lastKey[id] === -2);
  return countedStep(table.rows[id]!.command) !== undefined;
}

/** Returns undefined without `atomicWith`, because unknown options might not apply to each key separately. */
function countedStep({ keys, atomicWith }: CommandSpec): number | undefined {
  const find = keys?.[0]?.find ?? "unknown";
  return atomicWith !== undefined && find !== "unknown" && "keynum" in find ? find.keynum[2] : undefined;
}

/** Returns undefined if this request must run on one shard. Throws a ReplyError. */
export function keyRunOf(table: CommandTable, id: number, args: Args): KeyRun | undefined {
  if (table.hasPlainKeys[id] === 0) return countedRun(table.rows[id]!.command, args);
  const step = table.keyStep[id]!;
  const end = args.count + 1 + table.lastKey[id]!;
  // If a key has no value, no part of the request may run.
  if (end <= 1 || (end - 1) % step !== 0) throw wrongArity(table, id);
  if (end < args.count && args.length(end) > MAX_PATH_BYTES) return undefined;
  return { first: 1, end, step, isCounted: false };
}

function countedRun(command: CommandSpec, args: Args): KeyRun | undefined {
  const first = 2;
  const step = countedStep(command)!;
  const end = first + (args.number(1) ?? 0) * step;
  if (end <= first || end > args.count || args.count - end > MAX_OPTIONS) return undefined;
  for (let at = end; at < args.count; at++)
    if (args.length(at) > MAX_OPTION_BYTES || command.atomicWith!.some((word) => args.is(at, word)))
      return undefined;
  return { first, end, step, isCounted: true };
}
