// A table of node profiles, shared by all of this node's cluster bus connections (links). A profile is the
// part of a gossip entry that rarely changes: id, address and flags. slotmesh's compact bus format sends a
// profile once per link, and afterwards refers to it by number (see gossip.ts). Profile objects are
// immutable, so a link detects a change by checking whether the current object is the one that it last sent.
import { Buffer } from "node:buffer";
import { byteText, bytesOf } from "../../../base/byte-text.ts";
import { plainBytes } from "../../../base/copies.ts";
import { intern } from "../../interning.ts";
import { IP_BYTES } from "../layout.ts";
import type { GossipEntry, NodeId } from "../message.ts";
import { readUint, writeUint } from "./frame.ts";

export interface Profile extends Omit<GossipEntry, "pingSentAtSec" | "pongReceivedAtSec"> {
  /** A small integer that stands for the node in outgoing gossip. Less than MAX_PROFILES. */
  readonly number: number;
  /** The encoded profile. It is sent on each link that has not carried this profile yet. */
  readonly packed: Uint8Array;
}

type ProfileFields = Omit<Profile, "number" | "packed">;

export const idBytes = (id: NodeId): Uint8Array => plainBytes(Buffer.from(id, "hex"));

/** Twice the limit on known nodes (see ../../state.ts). */
export const MAX_PROFILES = 8192;

export class Profiles {
  readonly #known = new Map<NodeId, Profile>();
  /**
   * Profiles indexed by the last four bytes of their node id. A profile that is received again can then be
   * found without decoding its strings.
   */
  readonly #byIdEnd = new Map<number, Profile>();

  /** Returns the profile with these fields, creating it if needed. */
  of(entry: ProfileFields): Profile {
    const known = this.#known.get(entry.id);
    if (known !== undefined && areEqual(known, entry)) return known;
    // When the table is full, empty it and start numbering from 0 again. Reusing a number is safe: the new
    // profile is a different object, so each link sends the profile in full before relying on the number.
    if (known === undefined && this.#known.size === MAX_PROFILES) this.#known.clear();
    const { id, ip, port, otherPort, busPort, flags } = entry;
    const number = known?.number ?? this.#known.size;
    const packed = packProfile(entry);
    const profile = { id, ip, port, otherPort, busPort, flags, number, packed };
    this.#known.set(id, profile);
    this.#byIdEnd.set(idEnd(packed, 0), profile);
    return profile;
  }

  /**
   * Returns the profile encoded at the start of bytes [at, to), or undefined if the encoding is invalid. The
   * profile's `packed.length` is the number of bytes that the encoding occupies.
   */
  at(bytes: Uint8Array, at: number, to: number): Profile | undefined {
    const known = this.#byIdEnd.get(idEnd(bytes, at));
    if (known !== undefined && at + known.packed.length <= to && startsWith(bytes, at, known.packed))
      return known;
    const fields = unpackProfile(bytes.subarray(at, to));
    return fields === undefined ? undefined : this.of(fields);
  }
}

function areEqual(a: ProfileFields, b: ProfileFields): boolean {
  return (
    a.flags === b.flags &&
    a.port === b.port &&
    a.busPort === b.busPort &&
    a.otherPort === b.otherPort &&
    a.ip === b.ip
  );
}

function startsWith(bytes: Uint8Array, at: number, start: Uint8Array): boolean {
  for (let i = 0; i < start.length; i++) if (bytes[at + i] !== start[i]) return false;
  return true;
}

// Encoded profile:
//   | id, 20 bytes | port u16 | otherPort u16 | busPort u16 | flags u16 | address length u8 | address |
const ID_BYTES = 20;
const FIXED_BYTES = ID_BYTES + 9;

const idEnd = (bytes: Uint8Array, at: number): number => readUint(bytes, at + ID_BYTES - 4, 4);

function packProfile({ id, ip, port, otherPort, busPort, flags }: ProfileFields): Uint8Array {
  const address = bytesOf(ip.slice(0, IP_BYTES - 1));
  const bytes = new Uint8Array(FIXED_BYTES + address.length);
  bytes.set(idBytes(id));
  let at = ID_BYTES;
  for (const value of [port, otherPort, busPort, flags]) at = writeUint(bytes, at, 2, value);
  bytes[at] = address.length;
  bytes.set(address, FIXED_BYTES);
  return bytes;
}

/** Decodes the profile at the start of `bytes`. Returns undefined if it is invalid. */
function unpackProfile(bytes: Uint8Array): ProfileFields | undefined {
  const end = FIXED_BYTES + (bytes[FIXED_BYTES - 1] ?? IP_BYTES);
  if (end > bytes.length || end >= FIXED_BYTES + IP_BYTES) return undefined;
  const integer = (index: number): number => readUint(bytes, ID_BYTES + 2 * index, 2);
  return {
    id: intern(Buffer.from(bytes.buffer, bytes.byteOffset, ID_BYTES).toString("hex")),
    ip: intern(byteText(bytes, FIXED_BYTES, end)),
    port: integer(0),
    otherPort: integer(1),
    busPort: integer(2),
    flags: integer(3),
  };
}
