// What gossip says of nodes and seldom changes, once for all links. A link keeps which profile of a node it has told, or
// heard, last: one that has changed since is another object, so to compare them is to compare two references.
import { Buffer } from "node:buffer";
import { byteText, bytesOf } from "../../../resp/byte-text.ts";
import { plainBytes } from "../../../resp/copies.ts";
import { intern } from "../../interning.ts";
import { IP_BYTES } from "../layout.ts";
import type { GossipEntry, NodeId } from "../message.ts";
import { readUint, writeUint } from "./frame.ts";

export interface Profile extends Omit<GossipEntry, "pingSentAtSec" | "pongReceivedAtSec"> {
  /** Stands for the node in what we tell; below MOST_PROFILES. */
  readonly number: number;
  /** As it is told to a link for the first time. */
  readonly packed: Uint8Array;
}

type Facts = Omit<Profile, "number" | "packed">;

export const idBytes = (id: NodeId): Uint8Array => plainBytes(Buffer.from(id, "hex"));

/** Twice the nodes that are known at a time (see state.ts). */
export const MOST_PROFILES = 8192;

export class Profiles {
  readonly #known = new Map<NodeId, Profile>();
  /** By the last four bytes of their ids: what is heard for the hundredth time need not be made into texts. */
  readonly #byIdEnd = new Map<number, Profile>();

  /** The profile that says this of a node. */
  of(entry: Facts): Profile {
    const known = this.#known.get(entry.id);
    if (known !== undefined && saysTheSame(known, entry)) return known;
    // Numbers are dealt anew: whatever they stood for on a link is another object.
    if (known === undefined && this.#known.size === MOST_PROFILES) this.#known.clear();
    const { id, ip, port, otherPort, busPort, flags } = entry;
    const number = known?.number ?? this.#known.size;
    const packed = packProfile(entry);
    const profile = { id, ip, port, otherPort, busPort, flags, number, packed };
    this.#known.set(id, profile);
    this.#byIdEnd.set(idEnd(packed, 0), profile);
    return profile;
  }

  /** The profile that stands in [at, to) of bytes, as long as its packed form; undefined = there is none. */
  at(bytes: Uint8Array, at: number, to: number): Profile | undefined {
    const known = this.#byIdEnd.get(idEnd(bytes, at));
    if (known !== undefined && at + known.packed.length <= to && startsWith(bytes, at, known.packed))
      return known;
    const facts = unpackProfile(bytes.subarray(at, to));
    return facts === undefined ? undefined : this.of(facts);
  }
}

function saysTheSame(a: Facts, b: Facts): boolean {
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

//   | id, 20 bytes | port u16 | otherPort u16 | busPort u16 | flags u16 | length of the address u8 | address |
const ID_BYTES = 20;
const FIXED_BYTES = ID_BYTES + 9;

const idEnd = (bytes: Uint8Array, at: number): number => readUint(bytes, at + ID_BYTES - 4, 4);

function packProfile({ id, ip, port, otherPort, busPort, flags }: Facts): Uint8Array {
  const address = bytesOf(ip.slice(0, IP_BYTES - 1));
  const bytes = new Uint8Array(FIXED_BYTES + address.length);
  bytes.set(idBytes(id));
  let at = ID_BYTES;
  for (const value of [port, otherPort, busPort, flags]) at = writeUint(bytes, at, 2, value);
  bytes[at] = address.length;
  bytes.set(address, FIXED_BYTES);
  return bytes;
}

/** What a packed profile at the beginning of bytes says; undefined = there is none. */
function unpackProfile(bytes: Uint8Array): Facts | undefined {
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
