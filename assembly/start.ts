// Initialises a new instance of the engine (the WebAssembly module).
import { seedRandom } from "./base/random";
import { initCrc16 } from "./base/crc16";
import { initEvents } from "./keyspace/events";
import { seedShortHash } from "./base/shorthash";
import { seedHash } from "./base/siphash";
import { initHeap } from "./heap/heap";
import { releaseWaiting } from "./keyspace/lazyfree";
import { reserveReply } from "./wire/reply";
import { setRelease } from "./heap/reclaim";

/**
 * Must be called once, before any other export. The arguments are 128 secret random bits that seed the hash
 * function and the random number generator.
 */
export function init(a: u32, b: u32, c: u32, d: u32): void {
  initHeap();
  setRelease(releaseWaiting);
  initCrc16();
  seedHash(a, b, c, d);
  seedShortHash();
  seedRandom(((<u64>b) << 32) | d);
  assert(reserveReply(1));
  initEvents();
}
