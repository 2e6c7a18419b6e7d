// Encodes and decodes the gossip section of compact frames, slotmesh's own cluster bus format (see frame.ts).
// Each writer and each reader keeps state for one direction of one connection (a link).
//
// The sender assigns each node a small number. A node's profile (id, address and flags) is sent only the
// first time and whenever it changes. Other gossip entries usually take three bytes: the node's number, and
// its PONG time relative to the PONG time of the previous entry. An entry needs full timestamps (LONG) if a
// PING is outstanding or if the difference is too large.
//
//   | number u16 | bits u8 | if LONG: pongReceivedAtSec u32, pingSentAtSec u32 | if NEW: profile |
import type { GossipEntry } from "../message.ts";
import type { GrowingBytes } from "../../../resp/growing-bytes.ts";
import { readUint, writeUint } from "./frame.ts";
import { MAX_PROFILES, type Profile, type Profiles } from "./profiles.ts";

/** Set if both timestamps follow in full. */
const LONG = 128;
/** Set if the node's profile follows. */
const NEW = 64;
/**
 * Unless LONG is set, the low six bits of `bits` contain this entry's PONG time minus the previous entry's
 * PONG time, in seconds. This bias is added because the difference can be negative.
 */
const DELTA_BIAS_SEC = 32;
const MAX_ENTRY_BYTES = 128;

export class GossipWriter {
  /** The last profile sent on this link for each node, indexed by node number. */
  readonly #sent: (Profile | undefined)[] = [];
  /** PONG time of the last entry written. */
  #pongAtSec = 0;

  /** @param profiles the table shared by all links of this node */
  constructor(private readonly profiles: Profiles) {}

  write(gossip: readonly GossipEntry[], out: GrowingBytes): void {
    out.reserve(gossip.length * MAX_ENTRY_BYTES);
    const { bytes } = out;
    const sent = this.#sent;
    let previousPongAtSec = this.#pongAtSec;
    let at = out.end;
    for (const entry of gossip) {
      const profile = this.profiles.of(entry);
      const { number } = profile;
      const isNew = sent[number] !== profile;
      const { pingSentAtSec, pongReceivedAtSec } = entry;
      const sincePong = pongReceivedAtSec - previousPongAtSec + DELTA_BIAS_SEC;
      const isLong = pingSentAtSec !== 0 || sincePong < 0 || sincePong >= 2 * DELTA_BIAS_SEC;
      previousPongAtSec = pongReceivedAtSec;
      bytes[at++] = number >> 8;
      bytes[at++] = number;
      bytes[at++] = (isLong ? LONG : sincePong) | (isNew ? NEW : 0);
      if (isLong) {
        at = writeUint(bytes, at, 4, pongReceivedAtSec);
        at = writeUint(bytes, at, 4, pingSentAtSec);
      }
      if (!isNew) continue;
      sent[number] = profile;
      bytes.set(profile.packed, at);
      at += profile.packed.length;
    }
    this.#pongAtSec = previousPongAtSec;
    out.end = at;
  }
}

export class GossipReader {
  /**
   * The last profile received on this link for each node, indexed by the number that the peer assigned to the
   * node.
   */
  readonly #received: (Profile | undefined)[] = [];
  #pongAtSec = 0;

  /**
   * @param profiles the profile table. All links of this node share it, because most peers send identical
   * profiles.
   */
  constructor(private readonly profiles: Profiles) {}

  /**
   * Decodes bytes [from, to).
   * @throws Error if they are not a valid gossip section
   */
  read(bytes: Uint8Array, from: number, to: number): GossipEntry[] {
    const gossip: GossipEntry[] = [];
    const received = this.#received;
    let previousPongAtSec = this.#pongAtSec;
    let at = from;
    while (at < to) {
      const number = bytes[at]! * 256 + bytes[at + 1]!;
      const bits = bytes[at + 2]!;
      at += 3;
      let pongReceivedAtSec = previousPongAtSec + (bits & (2 * DELTA_BIAS_SEC - 1)) - DELTA_BIAS_SEC;
      let pingSentAtSec = 0;
      if ((bits & LONG) !== 0) {
        pongReceivedAtSec = readUint(bytes, at, 4);
        pingSentAtSec = readUint(bytes, at + 4, 4);
        at += 8;
      }
      if (pongReceivedAtSec < 0 || pongReceivedAtSec > 0xffff_ffff)
        throw new Error("a gossip timestamp out of range");
      previousPongAtSec = pongReceivedAtSec;
      if ((bits & NEW) !== 0) {
        const newProfile = this.profiles.at(bytes, at, to);
        if (newProfile === undefined || number >= MAX_PROFILES) throw new Error("an invalid node profile");
        received[number] = newProfile;
        at += newProfile.packed.length;
      }
      const profile = received[number];
      if (profile === undefined) throw new Error("a gossip entry for an undefined node number");
      const { id, ip, port, otherPort, busPort, flags } = profile;
      gossip.push({ id, pingSentAtSec, pongReceivedAtSec, ip, port, otherPort, busPort, flags });
    }
    if (at !== to) throw new Error("a truncated gossip entry");
    this.#pongAtSec = previousPongAtSec;
    return gossip;
  }
}
