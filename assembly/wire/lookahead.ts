// Accessors for the requests that the host has decoded ahead (see STATE_LOOKAHEAD in abi.ts).
import { AHEAD_ARGC, AHEAD_ARGV, AHEAD_KEY, AHEAD_RECORD_BYTES, AHEAD_SLOT, STATE_LOOKAHEAD } from "../abi";

/** MAX_LOOKAHEAD hashes. */
const HASHES: usize = memory.data(256);

export abstract class Ahead {
  @inline static record(index: u32): usize {
    return <usize>STATE_LOOKAHEAD + index * AHEAD_RECORD_BYTES;
  }
  @inline static argv(index: u32): usize {
    return load<u32>(Ahead.record(index), AHEAD_ARGV);
  }
  @inline static argc(index: u32): u32 {
    return load<u32>(Ahead.record(index), AHEAD_ARGC);
  }
  /** Returns the address of the first key's pair in the argv table, or 0 if the request has no key. */
  @inline static key(index: u32): usize {
    return load<u32>(Ahead.record(index), AHEAD_KEY);
  }
  @inline static slot(index: u32): u32 {
    return load<u32>(Ahead.record(index), AHEAD_SLOT);
  }
  @inline static hash(index: u32): u64 {
    return load<u64>(HASHES + (index << 3));
  }
  @inline static locate(index: u32, slot: u32, hash: u64): void {
    store<u32>(Ahead.record(index), slot, AHEAD_SLOT);
    store<u64>(HASHES + (index << 3), hash);
  }
}
