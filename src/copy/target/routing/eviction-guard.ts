// Stops a copy before a master has to evict keys. A batch is sent only if the master's free memory covers a high estimate
// of its growth. Once the estimates have used up that memory, the link waits for its replies and measures again.
import { type NodeMemory, readMemory } from "../../../admin/reshard/memory/node-memory.ts";
import { joinBytes } from "../../../base/copies.ts";
import { sizeText } from "../../../base/numbers.ts";
import { OperatorError } from "../../../client/errors.ts";
import type { Requester } from "../../../client/info.ts";
import { commandTable } from "../../../commands/families.ts";
import { monotonicMs } from "../../../io/clock.ts";
import { CommandCursor } from "../../resp-cursor.ts";
import { measurePayload } from "../payload-size.ts";
import type { Batch } from "./batch.ts";
import { RERUN } from "./errors.ts";

/** Covers the server's input buffer and the rounding of its allocator. */
const DATA_FACTOR = 3;
const ELEMENT_BYTES = 64;
/** This much stays free for growing tables and for the writes of clients. The larger value applies. */
const [RESERVE_BYTES, RESERVE_SHARE] = [131_072, 0.01];
/** Clients and operators change the free memory too, so a measurement expires. */
const MEASUREMENT_MS = 500;
const GROWING_COMMANDS = new Set(
  commandTable.rows
    .filter(({ command }) => command.flags.includes("denyoom"))
    .map(({ fullName }) => fullName),
);
/** These commands write a whole value, or add to one that never grows in large steps. */
const EVEN_COMMANDS = new Set([
  "set",
  "restore",
  "rpush",
  "lpush",
  "xadd",
  "incr",
  "incrby",
  "decr",
  "decrby",
]);

export const EVICTION_REMEDY = "Raise maxmemory, select fewer keys with --match, or pass --allow-eviction";

export const isCeilingLower = (memory: NodeMemory): boolean => memory.ceilingBytes < memory.maxmemoryBytes;
export const evicts = (memory: NodeMemory): boolean => memory.canEvict && !isCeilingLower(memory);

export class EvictionGuard {
  /** Infinity if the master does not evict. */
  #allowanceBytes = 0;
  #expiresAtMs = 0;
  #usedBytes = 0;
  /** The key to which the latest batch has added elements, and the used memory before its first elements. */
  #growing = { key: "", usedBytes: 0 };

  /** Returns false if the batch must wait for `measure`. */
  admit(batch: Batch): boolean {
    const isCurrent = monotonicMs() < this.#expiresAtMs;
    if (isCurrent && this.#allowanceBytes === Infinity) return true;
    const { growthBytes, key } = growthOf(batch);
    if (growthBytes > (isCurrent ? this.#allowanceBytes : 0)) return false;
    this.#allowanceBytes -= growthBytes;
    if (growthBytes > 0 && key !== this.#growing.key) this.#growing = { key, usedBytes: this.#usedBytes };
    return true;
  }

  /** Call when the master has answered all earlier batches. Rejects with an OperatorError if `next` may not fit. */
  async measure(master: Requester, address: string, next: Batch): Promise<void> {
    const memory = await readMemory(master);
    const freeBytes = Math.max(0, memory.maxmemoryBytes - memory.usedBytes);
    this.#usedBytes = memory.usedBytes;
    const valueBytes = this.#growing.key === "" ? 0 : Math.max(0, memory.usedBytes - this.#growing.usedBytes);
    const reserveBytes =
      Math.max(RESERVE_BYTES, memory.maxmemoryBytes * RESERVE_SHARE) + resizeBytes(valueBytes);
    this.#allowanceBytes = evicts(memory) ? freeBytes - reserveBytes : Infinity;
    this.#expiresAtMs = monotonicMs() + MEASUREMENT_MS;
    if (growthOf(next).growthBytes > this.#allowanceBytes)
      throw new OperatorError(
        `stopped before ${address} evicts its own keys: it has only ${sizeText(freeBytes)} free below its maxmemory. The target may have a part of the keys. ${EVICTION_REMEDY}, then ${RERUN}.`,
      );
  }
}

/** A large value grows in steps: a string reserves up to 1 MiB more than it needs, and a hashtable doubles. */
const resizeBytes = (valueBytes: number): number => Math.min(valueBytes, 2 ** 20 + valueBytes / 3);

/** `key` is the last key that the batch adds to, or empty if the batch has only EVEN_COMMANDS. */
function growthOf({ bytes, end, tail }: Batch): { readonly growthBytes: number; readonly key: string } {
  const requests = bytes.subarray(0, end);
  const cursor = new CommandCursor(tail.length === 0 ? requests : joinBytes([requests, ...tail]));
  let [growthBytes, key] = [0, ""];
  while (cursor.nextCommand()) {
    const name = cursor.text().toLowerCase();
    if (!GROWING_COMMANDS.has(name)) continue;
    for (let index = 1; cursor.nextArgument(); index++) {
      if (index === 1 && !EVEN_COMMANDS.has(name)) key = cursor.text();
      const length = cursor.to - cursor.from;
      const size = name === "restore" && index === 3 ? measurePayload([cursor.bulk()], length) : undefined;
      growthBytes += DATA_FACTOR * (size?.dataBytes ?? length) + ELEMENT_BYTES * (1 + (size?.elements ?? 0));
    }
  }
  return { growthBytes, key };
}
