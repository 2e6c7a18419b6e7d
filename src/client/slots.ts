// Computes a key's cluster hash slot, and parses the reply to CLUSTER SLOTS.
import { SLOT_COUNT } from "../../assembly/abi.ts";
import { isInternalSecret } from "./redirect.ts";
import type { ReplyValue } from "../resp/reply-reader.ts";

const OPEN = "{".charCodeAt(0);
const CLOSE = "}".charCodeAt(0);

const CRC16 = Uint32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte << 8;
  for (let bit = 0; bit < 8; bit++) crc = (crc << 1) ^ ((crc & 0x8000) === 0 ? 0 : 0x1021);
  return crc & 0xffff;
});

/**
 * CRC-16 without the 16-bit mask: the bits that are shifted out remain in the result's upper half. The low 16
 * bits are the usual CRC.
 */
export function crc16(bytes: Uint8Array, from: number, to: number): number {
  let crc = 0;
  for (let i = from; i < to; i++) crc = (crc << 8) ^ CRC16[((crc >>> 8) ^ bytes[i]!) & 0xff]!;
  return crc >>> 0;
}

/**
 * Returns the slot of the key in `bytes[from, to)`. If the key has a non-empty hash tag, only the tag is
 * hashed.
 */
export function slotOf(bytes: Uint8Array, from: number, to: number): number {
  let open = from;
  while (open < to && bytes[open] !== OPEN) open++;
  let close = open + 1;
  while (close < to && bytes[close] !== CLOSE) close++;
  const hash = close < to && close > open + 1 ? crc16(bytes, open + 1, close) : crc16(bytes, from, to);
  return hash & (SLOT_COUNT - 1);
}

/** An inclusive slot range and the addresses of the nodes that serve it: the master, then its replicas. */
export interface SlotOwners {
  readonly first: number;
  readonly last: number;
  readonly nodes: readonly {
    readonly host: string;
    readonly port: number;
    readonly id?: string | undefined;
  }[];
}

/**
 * Parses the reply to CLUSTER SLOTS, a list of `[first, last, [host, port, id, …], …]`. Throws an Error if
 * the reply is malformed.
 * @param queriedHost the host of the queried node. Used where the reply has an empty host, because a node may
 * not know its own address.
 */
export function readSlots(reply: ReplyValue, queriedHost: string): readonly SlotOwners[] {
  return listOf(reply).map((range) => {
    const [first, last, ...nodes] = listOf(range);
    return {
      first: slotNumber(first),
      last: slotNumber(last),
      nodes: nodes.map((node) => {
        const [host, port, id] = listOf(node);
        const isKnown = typeof host === "string" && host !== "" && !isInternalSecret(host);
        return {
          host: isKnown ? host : queriedHost,
          port: Number(port),
          id: typeof id === "string" ? id : undefined,
        };
      }),
    };
  });
}

function listOf(value: ReplyValue | undefined): readonly ReplyValue[] {
  if (!Array.isArray(value))
    throw new Error(
      `invalid reply to CLUSTER SLOTS: ${value instanceof Error ? value.message : String(value)}`,
    );
  return value as readonly ReplyValue[];
}

function slotNumber(value: ReplyValue | undefined): number {
  if (typeof value === "number" && value >= 0 && value < SLOT_COUNT) return value;
  throw new Error("invalid reply to CLUSTER SLOTS: a slot number is out of range");
}
