// The requests that the cluster state machine accepts, and the parser that builds them from the arguments of
// CLUSTER subcommands that change the cluster.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import type { SlotRange } from "../../base/slot-bitmap.ts";
import * as errors from "../../resp/errors.ts";
import type { NodeId } from "../bus/message.ts";
import { isIpAddress } from "../ip-address.ts";
import { BUS_OFFSET } from "../options.ts";
import { MAX_EPOCH_JUMP } from "../packet-validation.ts";
import type { HandoverReport, StreamPosition } from "../state/handovers.ts";

export type ClusterRequest =
  | { readonly type: "meet"; readonly ip: string; readonly port: number; readonly busPort: number }
  | { readonly type: "forget" | "replicate"; readonly node: NodeId }
  | { readonly type: "reset"; readonly hard: boolean }
  | {
      readonly type: "addSlots" | "delSlots";
      readonly ranges: readonly SlotRange[];
      /** Parse error in the arguments after `ranges`. Returned only if `ranges` itself causes no error. */
      readonly refusal?: Refusal;
    }
  | { readonly type: "replicateNoOne" | "flushSlots" | "bumpEpoch" | "saveConfig" | "finishRecovery" }
  | { readonly type: "claimLostSlots"; readonly epoch: number; readonly ranges: readonly SlotRange[] }
  | { readonly type: "markUnfilled"; readonly ranges: readonly SlotRange[] }
  | { readonly type: "setConfigEpoch"; readonly epoch: number }
  | {
      readonly type: "setSlot";
      readonly slot: number;
      readonly to: "importing" | "migrating" | "node";
      readonly node: NodeId;
    }
  | { readonly type: "setSlot"; readonly slot: number; readonly to: "stable" }
  /**
   * SETSLOT with invalid arguments. The parse error is deferred because only a master returns it. A replica
   * rejects SETSLOT with a different error first.
   */
  | { readonly type: "setSlot"; readonly to: "unreadable"; readonly refusal: Refusal }
  | { readonly type: "failover"; readonly how: "normal" | "force" | "takeover" }
  /** Asks a replica of this master to start a manual failover. */
  | { readonly type: "inviteReplica"; readonly node: NodeId }
  /**
   * Asks the masters to vote for a new epoch, with which this node can take `slots` from the node `from`.
   * This request and the next five are internal to atomic slot migration (see ownership-transfer.ts).
   */
  | { readonly type: "reserveEpoch"; readonly slots: readonly number[]; readonly from: NodeId }
  | { readonly type: "reportHandover"; readonly node: NodeId; readonly report: HandoverReport }
  /** Gives up the epochs that `reserveEpoch` requested for these slots. */
  | { readonly type: "cancelReservations"; readonly slots: readonly number[]; readonly from: NodeId }
  | {
      readonly type: "freezeSlots";
      readonly slots: readonly number[];
      readonly node: NodeId;
      /**
       * The epoch with which the target will take the slots. Undefined if the request resumes an unfinished
       * transfer after a restart or a failover, in which case the target may already have taken the slots.
       */
      readonly epoch?: number;
    }
  | { readonly type: "releaseSlots"; readonly slots: readonly number[]; readonly isInDoubt: boolean }
  | {
      readonly type: "takeSlots";
      /** The source's last Pub/Sub message. */
      readonly position?: StreamPosition | undefined;
      readonly slots: readonly number[];
      readonly source: NodeId;
      readonly epoch: number;
    }
  | {
      readonly type: "giveSlots";
      readonly slots: readonly number[];
      readonly node: NodeId;
      readonly epoch: number;
    }
  /** A locally published Pub/Sub message, to be forwarded to other nodes. */
  | {
      readonly type: "publish";
      readonly shard: boolean;
      /** The slot of a shard channel. Set only if databases are pinned. */
      readonly slot?: number | undefined;
      readonly channel: Uint8Array;
      readonly payload: Uint8Array;
    };

/** The reply to a request: a simple string, or an error that starts with its code. */
export type Answer = { readonly status: string } | Refusal;

export interface Refusal {
  readonly error: string;
}

export const OK: Answer = { status: "OK" };

export function refuse(text: string): Refusal {
  return { error: `ERR ${text}` };
}

/** Returns the error for a change that was rejected or rolled back because nodes.conf could not be saved. */
export function saveFailedError(reason: string): Refusal {
  return refuse(`error saving the cluster node config: ${reason}`);
}

/** Truncates an argument at its first NUL for use in an error, as redis-server's C string formatting does. */
export function truncateAtNul(word: string | undefined): string {
  return (word ?? "").split("\0", 1)[0]!;
}

export const SYNTAX: Refusal = { error: errors.SYNTAX.message };
const NOT_INTEGER: Refusal = { error: errors.NOT_INTEGER.message };
export const BAD_SLOT: Refusal = refuse("Invalid or out of range slot");
export const startAfterEnd = ({ start, end }: SlotRange): Refusal =>
  refuse(`start slot number ${start} is greater than end slot number ${end}`);
export const duplicateSlot = (slot: number): Refusal => refuse(`Slot ${slot} specified multiple times`);

export const wrongArgumentCount = (subcommand: string): Refusal => ({
  error: errors.wrongArgumentCount(`cluster|${subcommand}`).message,
});
const wrongForm = (subcommand: string): Refusal => ({
  error: errors.subcommandSyntaxError("CLUSTER", subcommand).message,
});

/** Maximum argument counts of the subcommands for which the command table has only a minimum. */
const MAX_ARGS: ReadonlyMap<string, number> = new Map([
  ["meet", 3],
  ["reset", 1],
  ["failover", 1],
]);

/**
 * Parses a CLUSTER subcommand that changes the cluster. The caller has already checked the arity from the
 * command table.
 * @param typed the subcommand as the client sent it, which one error quotes
 * @param args the arguments after the subcommand
 * @returns the request, Redis's error for invalid arguments, or undefined for any other subcommand
 */
export function parseRequest(typed: string, args: readonly string[]): ClusterRequest | Refusal | undefined {
  const subcommand = typed.toLowerCase();
  if (args.length > (MAX_ARGS.get(subcommand) ?? Infinity)) return wrongForm(typed);
  switch (subcommand) {
    case "meet":
      return parseMeet(args);
    case "forget":
      return { type: subcommand, node: args[0] ?? "" };
    case "replicate":
      return parseReplicate(args);
    case "reset":
      return parseReset(args);
    case "addslots":
    case "delslots":
      return parseSlots(subcommand === "addslots" ? "addSlots" : "delSlots", args);
    case "addslotsrange":
    case "delslotsrange":
      if (args.length % 2 === 1) return wrongArgumentCount(subcommand);
      return parseRanges(subcommand === "addslotsrange" ? "addSlots" : "delSlots", args);
    case "flushslots":
      return { type: "flushSlots" };
    case "bumpepoch":
      return { type: "bumpEpoch" };
    case "saveconfig":
      return { type: "saveConfig" };
    case "set-config-epoch":
      return parseEpoch(args[0] ?? "");
    case "setslot":
      return parseSetSlot(withoutTimeout(args));
    case "failover":
      return parseFailover(args);
    case "recover":
      return parseRecover(args);
    default:
      return undefined;
  }
}

export function isRefusal(value: ClusterRequest | Refusal): value is Refusal {
  return !("type" in value);
}

/** Parses a 64-bit integer as Redis does: no plus sign, leading zeros or whitespace. */
export function parseInteger(text: string): number | undefined {
  if (!/^(0|-?[1-9]\d{0,18})$/.test(text)) return undefined;
  const value = BigInt(text);
  return value >= -(2n ** 63n) && value < 2n ** 63n ? Number(value) : undefined;
}

export function parseSlot(text: string): number | undefined {
  const slot = parseInteger(text);
  return slot !== undefined && slot >= 0 && slot < SLOT_COUNT ? slot : undefined;
}

function parseMeet(args: readonly string[]): ClusterRequest | Refusal {
  const [ip = "", portText = "", busText] = args;
  const port = parseInteger(portText);
  if (port === undefined) return refuse(`Invalid base port specified: ${truncateAtNul(portText)}`);
  const busPort = busText === undefined ? port + BUS_OFFSET : parseInteger(busText);
  if (busPort === undefined) return refuse(`Invalid bus port specified: ${truncateAtNul(busText)}`);
  if (!isIpAddress(ip) || !isPort(port) || !isPort(busPort)) {
    return refuse(`Invalid node address specified: ${truncateAtNul(ip)}:${truncateAtNul(portText)}`);
  }
  return { type: "meet", ip, port, busPort };
}

const isPort = (port: number): boolean => port > 0 && port <= 65_535;

function parseReplicate(args: readonly string[]): ClusterRequest | Refusal {
  if (args.length === 1) return { type: "replicate", node: args[0]! };
  return args.join(" ").toLowerCase() === "no one"
    ? { type: "replicateNoOne" }
    : wrongArgumentCount("replicate");
}

function parseReset(args: readonly string[]): ClusterRequest | Refusal {
  const how = args[0]?.toLowerCase() ?? "soft";
  return how === "hard" || how === "soft" ? { type: "reset", hard: how === "hard" } : SYNTAX;
}

function parseSlots(type: "addSlots" | "delSlots", args: readonly string[]): ClusterRequest | Refusal {
  const ranges: SlotRange[] = [];
  for (const text of args) {
    const slot = parseSlot(text);
    if (slot === undefined) return BAD_SLOT;
    ranges.push({ start: slot, end: slot });
  }
  return { type, ranges };
}

/**
 * Parses start and end slot pairs up to the first invalid pair. Its error is deferred, because errors in
 * earlier ranges take precedence.
 */
function parseRanges(
  type: "addSlots" | "delSlots",
  args: readonly string[],
): ClusterRequest & { readonly type: typeof type } {
  const ranges: SlotRange[] = [];
  for (let i = 0; i < args.length; i += 2) {
    const start = parseSlot(args[i] ?? "");
    const end = parseSlot(args[i + 1] ?? "");
    if (start === undefined || end === undefined) return { type, ranges, refusal: BAD_SLOT };
    if (start > end) return { type, ranges, refusal: startAfterEnd({ start, end }) };
    ranges.push({ start, end });
  }
  return { type, ranges };
}

function parseEpoch(text: string): (ClusterRequest & { readonly type: "setConfigEpoch" }) | Refusal {
  const epoch = parseInteger(text);
  if (epoch === undefined) return NOT_INTEGER;
  if (epoch < 0 || epoch > MAX_EPOCH_JUMP)
    return refuse(`Invalid config epoch specified: ${truncateAtNul(text)}`);
  return { type: "setConfigEpoch", epoch };
}

const BAD_SET_SLOT = refuse("Invalid CLUSTER SETSLOT action or number of arguments. Try CLUSTER HELP");

/**
 * Removes a valid TIMEOUT option. In Valkey, it limits the wait for the replicas to apply SETSLOT. slotmesh does
 * not replicate the command, and so never waits.
 */
function withoutTimeout(args: readonly string[]): readonly string[] {
  const hasTimeout = args.length > 3 && args.at(-2)!.toLowerCase() === "timeout";
  return hasTimeout && (parseInteger(args.at(-1)!) ?? -1) >= 0 ? args.slice(0, -2) : args;
}

function parseSetSlot(args: readonly string[]): ClusterRequest {
  const slot = parseSlot(args[0] ?? "");
  if (slot === undefined) return { type: "setSlot", to: "unreadable", refusal: BAD_SLOT };
  const to = args[1]?.toLowerCase();
  const node = args[2];
  if (to === "stable" && args.length === 2) return { type: "setSlot", slot, to };
  if (
    (to === "importing" || to === "migrating" || to === "node") &&
    args.length === 3 &&
    node !== undefined
  ) {
    return { type: "setSlot", slot, to, node };
  }
  return { type: "setSlot", to: "unreadable", refusal: BAD_SET_SLOT };
}

function parseFailover(args: readonly string[]): ClusterRequest | Refusal {
  const how = args[0]?.toLowerCase() ?? "normal";
  return how === "force" || how === "takeover" || args.length === 0
    ? { type: "failover", how: how as "normal" | "force" | "takeover" }
    : SYNTAX;
}

function parseRecover([typed = "", ...words]: readonly string[]): ClusterRequest | Refusal {
  const action = typed.toLowerCase();
  if (words.length === 0) return action === "finish" ? { type: "finishRecovery" } : SYNTAX;
  if (action !== "claim" && action !== "mark") return SYNTAX;
  const parsed = action === "claim" ? parseEpoch(words.shift()!) : undefined;
  if (parsed !== undefined && isRefusal(parsed)) return parsed;
  const { ranges, refusal } = parseRanges("addSlots", words);
  // Ascending ranges bound the work for any number of arguments.
  const isAscending = ranges.every(({ start }, i) => i === 0 || start > ranges[i - 1]!.end);
  if (refusal !== undefined || !isAscending) return refusal ?? SYNTAX;
  return parsed ? { type: "claimLostSlots", epoch: parsed.epoch, ranges } : { type: "markUnfilled", ranges };
}
