// Parses the command lines of `slotmesh rebalance`, `add-node`, `drain` and `failover`.
import { MEASURES, type Options } from "../../admin/reshard/operation.ts";
import { toUnicode } from "../../base/byte-text.ts";
import { OperatorError } from "../../client/errors.ts";
import type { Target } from "../../client/resp-client.ts";
import { PINNED_SLOTS, pinnedSlotOf } from "../../engine/pinned-slots.ts";
import type { Operation } from "../command-line/commands.ts";
import { readEntries } from "../command-line/connection.ts";
import { Flags, usageError } from "../command-line/flags.ts";
import { profileOf } from "../command-line/profile.ts";
import { type Confirmation, readConfirmation } from "../terminal-ui.ts";

const MIN_WINDOW_SECONDS = 0.1;
const MAX_WINDOW_SECONDS = 3600;
const SLOT_FLAGS = ["by", "weight", "window", "watch"] as const;

export interface CommandOptions extends Options, Confirmation {
  /** The node to connect to first. Any node of the cluster will do. */
  readonly entry: Target;
  /** The further hosts of a profile. */
  readonly otherEntries: readonly Target[];
  /** Replaces an unreachable default `entry`: the node to drain or promote, if it is given as `host:port`. */
  readonly fallback: Target | undefined;
  /** True with `--watch`. */
  readonly isWatching: boolean;
  /** True with `--placement`. */
  readonly isPlacement: boolean;
}

/**
 * Throws an OperatorError if the command line is invalid.
 * @param args the arguments after the subcommand, as byte strings (one character per byte)
 */
export function readOptions(operation: Operation, args: readonly string[]): CommandOptions {
  const flags = new Flags(operation, args);
  const { node, address } = readWords(operation, flags.words);
  const isWatching = flags.has("watch");
  const isPlacement = flags.has("placement");
  const slotFlag = SLOT_FLAGS.find((name) => flags.has(name));
  if (isPlacement && slotFlag !== undefined)
    throw usageError(operation, `--placement moves no slots, so it cannot be combined with --${slotFlag}`);
  if (flags.has("database") && (isPlacement || slotFlag !== undefined))
    throw usageError(operation, `--database cannot be combined with --${slotFlag ?? "placement"}`);
  const hasEntry =
    address !== undefined || flags.has("port") || flags.has("host") || !!profileOf(flags)?.addresses.length;
  const [entry, ...otherEntries] = readEntries(flags, address);
  const isMemberAddress = operation !== "add-node" && /^([^:]+|\[.+\]):\d+$/.test(node);
  const options: CommandOptions = {
    entry,
    otherEntries,
    fallback: !hasEntry && isMemberAddress ? readEntries(flags, node)[0] : undefined,
    node: toUnicode(node),
    by: MEASURES.find((known) => known === flags.value("by")) ?? (isWatching ? "load" : "slots"),
    windowMs: readWindowMs(flags.text("window")),
    isWatching,
    isPlacement,
    allowEviction: flags.has("allow-eviction"),
    weights: new Map(flags.all("weight").map(readWeight)),
    databases: flags.has("database") ? readDatabases(flags.all("database")) : undefined,
    replicaOf: flags.text("replica-of"),
    ...readConfirmation(flags),
  };
  const conflict = conflictIn(options);
  if (conflict !== undefined) throw usageError(operation, conflict);
  return options;
}

/** Returns the node that the operation acts on, which is "" for `rebalance`, and the cluster's address. */
function readWords(
  operation: Operation,
  words: readonly string[],
): { node: string; address: string | undefined } {
  if (operation === "rebalance") {
    if (words.length > 1) throw usageError(operation, "expected at most one address");
    return { node: "", address: words[0] || undefined };
  }
  const [node = "", address, ...more] = words;
  // In `drain 8001 8002`, the second port is more likely another node than the cluster's address.
  if (node === "" || more.length > 0 || address?.includes(":") === false)
    throw usageError(
      operation,
      "expected exactly one node, then optionally the cluster's address as host:port",
    );
  return { node, address };
}

function conflictIn({ by, isWatching, weights, windowMs }: CommandOptions): string | undefined {
  if (isWatching && by !== "load") return `--watch balances only by load, not by ${by}`;
  if (isWatching && [...weights.values()].includes(0))
    return "--watch needs weights above 0: empty the master first with slotmesh drain";
  return windowMs !== undefined && by !== "load" ? "--window needs --by load" : undefined;
}

function readWindowMs(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const seconds = Number(text);
  if (seconds >= MIN_WINDOW_SECONDS && seconds <= MAX_WINDOW_SECONDS) return Math.round(seconds * 1000);
  throw new OperatorError(
    `--window must be from ${MIN_WINDOW_SECONDS} to ${MAX_WINDOW_SECONDS} seconds, not ${text}`,
  );
}

function readDatabases(texts: readonly string[]): Map<number, string> {
  const masters = new Map<number, string>();
  for (const [database, master] of texts.map(readDatabase)) {
    if (masters.has(database)) throw new OperatorError(`--database names database ${database} twice`);
    masters.set(database, master);
  }
  return masters;
}

function readDatabase(text: string): [database: number, master: string] {
  const [, database, master] = /^(\d+)=(.+)$/.exec(toUnicode(text)) ?? [];
  if (master === undefined || pinnedSlotOf(Number(database)) === undefined)
    throw new OperatorError(
      `--database must have the form number=master, with a number from 1 to ${PINNED_SLOTS.length}, not ${toUnicode(text)}`,
    );
  return [Number(database), master];
}

function readWeight(text: string): [node: string, weight: number] {
  const [, node, weight] = /^(.+)=(\d+(?:\.\d+)?)$/.exec(toUnicode(text)) ?? [];
  if (node === undefined)
    throw new OperatorError(`--weight must have the form node=number, not ${toUnicode(text)}`);
  return [node, Number(weight)];
}
