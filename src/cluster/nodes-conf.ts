// Formats and parses nodes.conf, which has the format of CLUSTER NODES: one line per node, then one line of
// variables.
//
//   id ip:port@busPort[,hostname[,shard-id=…]] flags master|- pingSentMs pongReceivedMs epoch
//   connected|disconnected
//   [0-5460 7000 …] [93->-id] [77-<-id]          (migrating and importing slots, on this node's line only)
//   vars currentEpoch 6 lastVoteEpoch 0 [leaving id=0-99,205;id=…]
//
// slotmesh adds optional variables, which redis-server ignores:
// - `leaving`: slots that this node is handing over at the end of an atomic slot migration. The target may
//   already have taken them (see requests/ownership-transfer.ts).
// - `disowned`: slots whose recorded owner no longer claims them. Without this list, a restarted node would
//   reject a new owner whose configEpoch is lower than the recorded owner's.
// - `given`: slots that have moved from this node's shard to another shard (see stale-keys.ts). The code
//   calls them `departed`.
// - `record-<text> <promisedEpoch>` and `voters-<shard id>-<text> 1`: what this node has saved about the in-sync list of
//   a shard. record-text.ts has the format.
// - `peer-<id>-<shard id> 1`: the shard of a predecessor of this master, which cannot announce it while it is down.
// - `taker-<id> <count>`: a node that took slots while this shard's master was being replaced (see
//   failover/successor.ts). `successor-<id> 1` marks the taker that was a replica in this shard, and
//   `rejoining 1` means that this node has yet to choose its new master. The id is part of the name because
//   a reader skips an unknown variable only if its value is a number.
// - `shard-<id> 1`: the ID of this node's shard, unless it is the default. Redis 7.0 would take a `shard-id` field
//   for part of the hostname.
// - `conflictPort`: the port at which a cluster expects another node than this solo node (see address-check.ts).
//   `unchecked 1` means that this new solo node is still waiting for a cluster's PINGs.
//
// Of the fields that newer servers write after the hostname, only `shard-id` is read.
import { SLOT_COUNT } from "../../assembly/abi.ts";
import { rangeText, type SlotBitmap, type SlotRange, slotRanges } from "../base/slot-bitmap.ts";
import {
  FLAG_FAIL,
  FLAG_HANDSHAKE,
  FLAG_MASTER,
  FLAG_MYSELF,
  FLAG_NOADDR,
  FLAG_NOFAILOVER,
  FLAG_PFAIL,
  FLAG_REPLICA,
  type NodeId,
} from "./bus/message.ts";
import { promotedMember } from "./failover/successor.ts";
import { isInHandshake, isMaster, isReplica, type ClusterNode } from "./node.ts";
import { BUS_OFFSET } from "./options.ts";
import { type ClientOrigin, ipFor, portFor } from "./requests/client-address.ts";
import { formatRecord, formatVoters, parseRecord, parseVoters } from "./record-text.ts";
import type { ClusterState } from "./state.ts";
import type { SavedShardChange } from "./state/failover.ts";
import type { StoredShard } from "./state/in-sync.ts";

/** Flag names in output order. The protocol uses `slave` for a replica. */
const FLAG_NAMES = [
  [FLAG_MYSELF, "myself"],
  [FLAG_MASTER, "master"],
  [FLAG_REPLICA, "slave"],
  [FLAG_PFAIL, "fail?"],
  [FLAG_FAIL, "fail"],
  [FLAG_HANDSHAKE, "handshake"],
  [FLAG_NOADDR, "noaddr"],
  [FLAG_NOFAILOVER, "nofailover"],
] as const;
const NO_FLAGS = "noflags";
const SUCCESSOR = "successor-";
const TAKER = "taker-";
const SHARD = "shard-";
const PEER = "peer-";
const RECORD = "record-";
const VOTERS = "voters-";

// --- Writing ---

/** Returns one line of CLUSTER NODES, without the newline. */
export function describeNode(state: ClusterState, node: ClusterNode, client?: ClientOrigin): string {
  const isMyself = node === state.myself;
  const hostname = isMyself ? state.options.hostname : node.hostname;
  const address = `${ipFor(state.options, node, client)}:${portFor(state.options, node, client)}@${node.busPort}${hostname === "" ? "" : `,${hostname}`}`;
  const flags = flagsText(node.flags);
  const master = isReplica(node) ? state.masterOf(node) : undefined;
  const masterId = (isReplica(node) ? node.masterId : null) ?? "-";
  const pingSentAtMs = isMyself ? 0 : state.clock.toWall(node.pingSentAtMs);
  const pongReceivedAtMs = state.clock.toWall(node.pongReceivedAtMs);
  const { configEpoch } = master ?? node;
  const link = isMyself || node.linkUp ? "connected" : "disconnected";
  const about = `${node.id} ${address} ${flags} ${masterId} ${pingSentAtMs} ${pongReceivedAtMs} ${configEpoch} ${link}`;
  return about + slotsText(node) + (isMyself ? openSlots(state) : "");
}

const flagsTexts = new Map<number, string>();

function flagsText(flags: number): string {
  const known = flagsTexts.get(flags);
  if (known !== undefined) return known;
  const names = FLAG_NAMES.filter(([flag]) => (flags & flag) !== 0).map(([, name]) => name);
  const text = names.length === 0 ? NO_FLAGS : names.join(",");
  flagsTexts.set(flags, text);
  return text;
}

/** Cache of each node's slots as text, because nodes.conf is written after every slot move. */
const slotsTexts = new WeakMap<ClusterNode, { readonly version: number; readonly text: string }>();

/** Returns the node's slot ranges, each preceded by a space. */
function slotsText(node: ClusterNode): string {
  const { slotsVersion: version } = node;
  const known = slotsTexts.get(node);
  if (known?.version === version) return known.text;
  let text = "";
  for (const range of slotRanges(node.slots)) text += ` ${rangeText(range)}`;
  slotsTexts.set(node, { version, text });
  return text;
}

function openSlots(state: ClusterState): string {
  const { migrating, importing } = state.slots;
  if (migrating.size === 0 && importing.size === 0) return "";
  const slots = [...new Set([...migrating.keys(), ...importing.keys()])].toSorted((a, b) => a - b);
  let text = "";
  for (const slot of slots) {
    const to = migrating.get(slot);
    text += to === undefined ? ` [${slot}-<-${importing.get(slot)}]` : ` [${slot}->-${to}]`;
  }
  return text;
}

/** Returns the CLUSTER NODES reply. */
export function describeNodes(state: ClusterState, client?: ClientOrigin): string {
  let text = "";
  for (const node of state.nodes.values()) text += `${describeNode(state, node, client)}\n`;
  return text;
}

function recordsText({ shards }: ClusterState): string {
  let text = "";
  for (const { record, promisedEpoch, voters } of shards.values()) {
    text += ` ${RECORD}${formatRecord(record)} ${promisedEpoch}`;
    if (voters !== undefined) text += ` ${VOTERS}${record.shardId}-${formatVoters(voters)} 1`;
  }
  return text;
}

/** A restarted master needs these IDs to find the replicas of its predecessors. */
function predecessorsText(state: ClusterState): string {
  const { myself, nodes } = state;
  if (!isMaster(myself)) return "";
  const shardId = state.shardIdOf(myself);
  // A node that has replicas may still appear as a replica itself.
  const replicated = new Set(nodes.all.map(({ masterId }) => masterId));
  return nodes.all
    .filter(
      (node) => node !== myself && node.shardId === shardId && (isMaster(node) || replicated.has(node.id)),
    )
    .map(({ id }) => ` ${PEER}${id}-${shardId} 1`)
    .join("");
}

/** Returns the contents of nodes.conf. */
export function formatNodesConf(state: ClusterState): string {
  let text = "";
  for (const node of state.nodes.values()) if (!isInHandshake(node)) text += `${describeNode(state, node)}\n`;
  const { currentEpoch, lastVoteEpoch } = state;
  return `${text}vars currentEpoch ${currentEpoch} lastVoteEpoch ${lastVoteEpoch}${leavingText(state)}${disownedText(state)}${departedText(state)}${recordsText(state)}${predecessorsText(state)}${shardChangeText(state)}${shardIdText(state)}${addressCheckText(state)}\n`;
}

function addressCheckText({ addressCheck, options }: ClusterState): string {
  if (addressCheck?.phase === "waiting") return " unchecked 1";
  return addressCheck?.phase === "conflict" ? ` conflictPort ${options.port}` : "";
}

function shardIdText(state: ClusterState): string {
  const { shardId } = state.shardMasterOf(state.myself) ?? state.myself;
  return shardId === undefined ? "" : ` ${SHARD}${shardId} 1`;
}

function shardChangeText(state: ClusterState): string {
  const { takers = [], pending } = state.shardChange ?? {};
  let text = pending === undefined ? "" : " rejoining 1";
  for (const [id, count] of takers) text += ` ${TAKER}${id} ${count}`;
  const id = promotedMember(state);
  return id === undefined ? text : `${text} ${SUCCESSOR}${id} 1`;
}

function disownedText({ slots: { disowned } }: ClusterState): string {
  const ranges = rangesText(disowned);
  return ranges === "" ? "" : ` disowned ${ranges}`;
}

function departedText({ slots: { departed } }: ClusterState): string {
  return departed.size === 0 ? "" : ` given ${rangesText(departed.bits)}`;
}

function leavingText({ slots: { leaving } }: ClusterState): string {
  const moves = [...leaving.sets].map(([id, { bits }]) => `${id}=${rangesText(bits)}`);
  return moves.length === 0 ? "" : ` leaving ${moves.join(";")}`;
}

/** Formats slots as comma-separated ranges, such as `0-99,205`. */
function rangesText(slots: SlotBitmap): string {
  return slotRanges(slots).map(rangeText).join(",");
}

// --- Reading ---

export interface SavedNode {
  readonly id: NodeId;
  readonly ip: string;
  readonly port: number;
  readonly busPort: number;
  readonly hostname: string;
  readonly shardId?: string | undefined;
  readonly flags: number;
  readonly masterId: NodeId | null;
  readonly pingSentAtMs: number;
  readonly pongReceivedAtMs: number;
  readonly configEpoch: number;
  readonly slots: readonly SlotRange[];
  readonly migrating: ReadonlyMap<number, NodeId>;
  readonly importing: ReadonlyMap<number, NodeId>;
}

/** The cluster state that survives a restart. */
export interface NodesConf {
  readonly nodes: readonly SavedNode[];
  readonly currentEpoch: number;
  readonly lastVoteEpoch: number;
  /** This node's slots that an atomic slot migration was handing over, each with its target. */
  readonly leaving: ReadonlyMap<number, NodeId>;
  readonly disowned?: readonly SlotRange[];
  readonly departed?: readonly SlotRange[];
  readonly shards?: Map<string, StoredShard>;
  readonly peerShardIds?: Map<NodeId, string>;
  readonly shardChange?: SavedShardChange;
  /** The ID of this node's shard. */
  readonly shardId?: string;
  readonly conflictPort?: number;
  readonly isAddressUnchecked?: boolean;
}

/** nodes.conf is corrupt. The node must not start, because it would forget its votes and slots. */
export class NodesConfError extends Error {
  constructor(
    readonly line: number,
    reason: string,
  ) {
    super(`line ${line}: ${reason}`);
    this.name = "NodesConfError";
  }
}

/**
 * Parses nodes.conf. An empty text has no nodes.
 * @throws NodesConfError if the text is corrupt
 */
export function parseNodesConf(text: string): NodesConf {
  const nodes: SavedNode[] = [];
  const vars: Variables = {};
  for (const [index, line] of text.split("\n").entries()) {
    const fields = line.trim().split(/ +/);
    if (fields[0] === "vars")
      for (let i = 1; i + 1 < fields.length; i += 2)
        readVariable(vars, index + 1, fields[i]!, fields[i + 1]!);
    else if (fields[0] !== "") nodes.push(parseNode(index + 1, fields));
  }
  if (nodes.length > 0) {
    validateNodes(nodes, text);
    if (vars.currentEpoch === undefined || vars.lastVoteEpoch === undefined || !text.endsWith("\n"))
      throw truncatedError(text);
  }
  return { nodes, currentEpoch: 0, lastVoteEpoch: 0, leaving: new Map(), ...vars };
}

type Variables = { -readonly [Name in Exclude<keyof NodesConf, "nodes">]?: NodesConf[Name] & {} };

function readVariable(vars: Variables, line: number, name: string, text: string): void {
  const ranges = (): SlotRange[] => text.split(",").map((range) => readRange(line, range));
  const change = (): SavedShardChange => (vars.shardChange ??= { takers: new Map(), isRejoining: false });
  if (name === "leaving") vars.leaving = readLeaving(line, text);
  else if (name === "disowned") vars.disowned = ranges();
  else if (name === "given") vars.departed = ranges();
  else if (name === "rivals")
    return; // formats 1 to 7; its value is no number
  else {
    const value = readNumber(line, text, `variable ${name}`);
    if (name === "currentEpoch" || name === "lastVoteEpoch" || name === "conflictPort") vars[name] = value;
    else if (name === "unchecked") vars.isAddressUnchecked = true;
    else if (name === "rejoining") change().isRejoining = true;
    else if (name.startsWith(SHARD)) vars.shardId = readId(line, name.slice(SHARD.length));
    else if (name.startsWith(TAKER)) change().takers.set(readId(line, name.slice(TAKER.length)), value);
    else if (name.startsWith(SUCCESSOR)) change().successor = readId(line, name.slice(SUCCESSOR.length));
    else if (name.startsWith(RECORD) || name.startsWith(VOTERS))
      readShard((vars.shards ??= new Map()), line, name, value);
    else if (name.startsWith(PEER)) {
      const [, id, shardId] = name.split("-");
      (vars.peerShardIds ??= new Map()).set(readId(line, id), readId(line, shardId));
    }
  }
}

/** A shard's `voters` variable follows its `record` variable. */
function readShard(
  shards: Map<string, StoredShard>,
  line: number,
  name: string,
  promisedEpoch: number,
): void {
  const record = name.startsWith(RECORD) ? parseRecord(name.slice(RECORD.length)) : undefined;
  if (record !== undefined) return void shards.set(record.shardId, { record, promisedEpoch });
  const [, shardId = "", text = ""] = /^voters-(\w+)-(.*)$/.exec(name) ?? [];
  const [stored, voters] = [shards.get(shardId), parseVoters(text)];
  if (stored === undefined || voters === undefined)
    throw new NodesConfError(line, `variable ${name} is not valid`);
  shards.set(shardId, { ...stored, voters });
}

function readLeaving(line: number, text: string): ReadonlyMap<number, NodeId> {
  const leaving = new Map<number, NodeId>();
  for (const move of text.split(";")) {
    const [id, ranges = ""] = move.split("=");
    for (const range of ranges.split(",")) {
      const { start, end } = readRange(line, range);
      for (let slot = start; slot <= end; slot++) leaving.set(slot, readId(line, id));
    }
  }
  return leaving;
}

/**
 * Returns the error for a file that does not end with a complete `vars` line. Such a file was truncated, and
 * may have lost votes or slots.
 */
function truncatedError(text: string): NodesConfError {
  const last = text.trimEnd().split("\n").length;
  return new NodesConfError(
    last,
    "the file is truncated: the final `vars currentEpoch … lastVoteEpoch …` line is missing or incomplete",
  );
}

function validateNodes(nodes: readonly SavedNode[], text: string): void {
  const last = text.split("\n").length;
  const selves = nodes.filter((node) => (node.flags & FLAG_MYSELF) !== 0).length;
  if (selves !== 1) throw new NodesConfError(last, `${selves} nodes are flagged myself; exactly one must be`);
  if (new Set(nodes.map((node) => node.id)).size !== nodes.length) {
    throw new NodesConfError(last, "a node is listed twice");
  }
}

function parseNode(line: number, fields: readonly string[]): SavedNode {
  const [id, address, flags, master, pingSent, pongReceived, epoch] = fields;
  if (fields.length < 8) throw new NodesConfError(line, `${fields.length} fields, at least 8 expected`);
  const migrating = new Map<number, NodeId>();
  const importing = new Map<number, NodeId>();
  const slots: SlotRange[] = [];
  for (const field of fields.slice(8)) {
    const open = /^\[(\d+)-([<>])-([0-9a-f]{40})\]$/.exec(field);
    if (open === null) slots.push(readRange(line, field));
    else {
      const [, number, direction, other] = open;
      const slot = readSlot(line, number);
      (direction === ">" ? migrating : importing).set(slot, readId(line, other));
    }
  }
  return {
    id: readId(line, id),
    ...readAddress(line, address),
    shardId: /,shard-id=([0-9a-f]{40})(?:,|$)/.exec(address ?? "")?.[1],
    flags: readFlags(line, flags),
    masterId: master === "-" ? null : readId(line, master),
    pingSentAtMs: readNumber(line, pingSent, "ping time"),
    pongReceivedAtMs: readNumber(line, pongReceived, "pong time"),
    configEpoch: readNumber(line, epoch, "epoch"),
    slots,
    migrating,
    importing,
  };
}

function readId(line: number, text: string | undefined): NodeId {
  if (text === undefined || !/^[0-9a-f]{40}$/.test(text))
    throw new NodesConfError(line, `"${text}" is not a valid node id`);
  return text;
}

function readNumber(line: number, text: string | undefined, what: string): number {
  const value = /^\d+$/.test(text ?? "") ? Number(text) : Number.NaN;
  if (!Number.isSafeInteger(value)) throw new NodesConfError(line, `${what} "${text}" is not a valid number`);
  return value;
}

/** Parses `ip:port[@busPort][,hostname[,name=value …]]`. The ip may be empty or contain colons. */
function readAddress(
  line: number,
  text: string | undefined,
): Pick<SavedNode, "ip" | "port" | "busPort" | "hostname"> {
  const [address = "", hostname = ""] = (text ?? "").split(",");
  const found = /^(.*):(\d+)(?:@(\d+))?$/.exec(address);
  if (found === null) throw new NodesConfError(line, `"${text}" is not a valid address`);
  const port = readNumber(line, found[2], "port");
  const busPort =
    found[3] === undefined ? (port === 0 ? 0 : port + BUS_OFFSET) : readNumber(line, found[3], "bus port");
  if (port > 65_535 || busPort > 65_535) throw new NodesConfError(line, `"${text}" is not a valid address`);
  return { ip: found[1] ?? "", port, busPort, hostname: hostname.includes("=") ? "" : hostname };
}

function readFlags(line: number, text: string | undefined): number {
  let flags = 0;
  for (const name of (text ?? "").split(",")) {
    if (name === NO_FLAGS) continue;
    const found = FLAG_NAMES.find(([, known]) => known === name);
    if (found === undefined) throw new NodesConfError(line, `unknown flag "${name}"`);
    flags |= found[0];
  }
  return flags;
}

function readSlot(line: number, text: string | undefined): number {
  const slot = readNumber(line, text, "slot");
  if (slot >= SLOT_COUNT)
    throw new NodesConfError(line, `slot ${slot} is out of range (maximum ${SLOT_COUNT - 1})`);
  return slot;
}

function readRange(line: number, text: string): SlotRange {
  const [first, last = first, ...rest] = text.split("-");
  const range = { start: readSlot(line, first), end: readSlot(line, last) };
  if (rest.length > 0 || range.end < range.start)
    throw new NodesConfError(line, `"${text}" is not a valid slot range`);
  return range;
}
