// Validates cluster bus packets before the state machine handles them. Values from a packet may be saved to
// nodes.conf, so they must be safe to write there and to parse again. An invalid packet is rejected and its
// link is closed.
import { PREVIOUS_LEVEL, TOO_OLD } from "../base/protocol-level.ts";
import type { BusMessage, Header } from "./bus/message.ts";
import { decodeOwnMessage, type ModuleMessage } from "./bus/own-messages.ts";
import type { ClusterState } from "./state.ts";

/**
 * Maximum distance by which a received epoch may exceed currentEpoch. In normal operation, epochs grow by 1
 * at a time, so a jump above this limit cannot be genuine. Accepting such jumps could exhaust the range of
 * epochs.
 */
export const MAX_EPOCH_JUMP = 2 ** 32;
/**
 * Lost nodes may have held elections that no survivor has seen. `slotmesh recover` therefore skips at least this many
 * epochs, and a lost node that returns gives up its slots.
 */
export const RECOVERY_EPOCH_GAP = 2 ** 22;
/** CLUSTER RECOVER skips no further, because an empty node rejects a cluster whose epoch exceeds MAX_EPOCH_JUMP. */
export const MAX_RECOVERY_EPOCH = MAX_EPOCH_JUMP / 2;
/** The largest epoch that a JavaScript number represents exactly. No node goes beyond it. */
const LAST_EPOCH = Number.MAX_SAFE_INTEGER;

/** Leaves room for further versions in the 14 digits of record-text.ts. */
const MAX_VERSION = 2 ** 46;

/** Returns true if the epoch can still be incremented. */
export const hasNextEpoch = (epoch: number): boolean => epoch < LAST_EPOCH;

/** Returns the greatest epoch that is accepted from another node. */
export const maxAcceptedEpoch = ({ currentEpoch }: Readonly<ClusterState>): number =>
  Math.min(currentEpoch + MAX_EPOCH_JUMP, LAST_EPOCH);

/** Returns the reason to reject a packet, or undefined if it is valid. */
export function validatePacket(
  state: Readonly<ClusterState>,
  { header, body }: BusMessage,
): string | undefined {
  const highest = maxAcceptedEpoch(state);
  const epochs = [header.currentEpoch, header.configEpoch, body.type === "update" ? body.configEpoch : 0];
  const invalidEpoch = epochs.find((epoch) => epoch > highest);
  if (invalidEpoch !== undefined)
    return `epoch ${invalidEpoch} is too far ahead of the current epoch ${state.currentEpoch}`;
  if (header.port === 0 || header.busPort === 0) return "the sender's port or bus port is 0";
  if (!isAddress(header.ip)) return "invalid sender address";
  if (body.type === "module") return validateOwnMessage(header, body);
  if (!("extensions" in body)) return undefined;
  const { attributes, hostname = "" } = body.extensions;
  // Redis, Valkey and protocol level 1 announce no level, and neither does the first heartbeat to an unknown peer.
  if ((attributes?.protocolLevel ?? PREVIOUS_LEVEL) < PREVIOUS_LEVEL) return `the peer ${TOO_OLD}`;
  return isHostname(hostname) ? undefined : "invalid sender hostname";
}

function validateOwnMessage({ currentEpoch }: Header, body: ModuleMessage): string | undefined {
  const message = decodeOwnMessage(body);
  if (message === "malformed") return `malformed message of kind ${body.kind}`;
  if (message === undefined || !("record" in message)) return undefined;
  const { epoch, floor, version } = message.record;
  if (version > MAX_VERSION) return "the version of a shard's record is too large";
  const other = message.type === "record" ? message.voters?.epoch : undefined;
  const epochs = [epoch, floor.epoch, other ?? 0, "epoch" in message ? message.epoch : 0];
  return Math.max(...epochs) > currentEpoch
    ? "the record of a shard is ahead of the sender's epoch"
    : undefined;
}

/**
 * Characters allowed in IPv4 addresses, IPv6 addresses and hostnames. Other characters may be syntax in
 * nodes.conf.
 */
const ADDRESS = /^[0-9A-Za-z.:%_-]*$/;
/** Maximum length of an address in a bus packet. */
export const ADDRESS_LENGTH = 45;
const HOSTNAME = /^[0-9A-Za-z._-]{0,255}$/;

export const hasAddressCharacters = (text: string): boolean => ADDRESS.test(text);

/** Returns true if the text is safe to use as an address in nodes.conf and in bus packets. */
export const isAddress = (text: string): boolean => text.length <= ADDRESS_LENGTH && ADDRESS.test(text);
const isHostname = (text: string): boolean => HOSTNAME.test(text);
