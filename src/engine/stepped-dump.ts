// Incremental DUMP: serializes a value in steps, so that a value with millions of elements does not block
// other clients.
import { RDB_DUMP_GONE, RDB_DUMP_WHOLE } from "../../assembly/rdb/format.ts";
import { OUT_OF_MEMORY } from "../resp/errors.ts";
import type { Memory } from "./memory.ts";

/**
 * Created by `Rdb.beginDump`. The concatenated chunks are identical to the reply of DUMP:
 *
 *   const dump = rdb.beginDump(key); // undefined if the key does not exist
 *   while (dump.state === "open") chunks.push(dump.step(65536)); // other requests may run between steps
 *   if (dump.state === "complete") … dump.length bytes in `chunks` …
 *   dump.close();
 *
 * Between steps, the value must not be modified or overwritten: the caller must postpone such writes.
 * Everything else is allowed: reads, defragmentation, snapshots of the slot, other dumps, changing
 * `rdbcompression` and selecting another database. If the key expires or is deleted, evicted or flushed, the
 * next step sets the state to "gone". A dump stays bound to the database and key that it started with.
 */
export class SteppedDump {
  /**
   * "open": more chunks follow. "complete": all chunks have been returned. "gone": the key was deleted, so
   * discard the chunks.
   */
  state: "open" | "complete" | "gone" = "open";
  /** Total size of the chunks so far, in bytes. */
  length = 0;
  /** Address of the engine's dump state; 0 after `close`. */
  #dump: number;

  constructor(
    private readonly memory: Memory,
    dump: number,
  ) {
    this.#dump = dump;
  }

  /**
   * Serializes the next chunk and updates `state` and `length`. Call this method only while `state` is
   * "open". Throws OUT_OF_MEMORY, after which only `close` may be called.
   * @param budgetBytes approximate chunk size. A string that exceeds the budget is processed at least 64 KiB
   * at a time. A budget of 65536 takes about 0.25 ms for a list or string, and about 1 ms for a large hash
   * table.
   * @returns a new buffer, which is empty while a large string is being compressed or if the key is gone
   */
  step(budgetBytes: number): Uint8Array {
    const { memory } = this;
    const outcome = memory.wasm.rdbDumpMore(this.#dump, budgetBytes);
    if (outcome < 0) throw OUT_OF_MEMORY;
    if (outcome === RDB_DUMP_GONE) {
      this.state = "gone";
      return new Uint8Array(0);
    }
    if (outcome === RDB_DUMP_WHOLE) this.state = "complete";
    const piece = memory.copy(memory.result());
    this.length += piece.length;
    return piece;
  }

  /** Frees the dump's state in linear memory. Must always be called; further calls have no effect. */
  close(): void {
    if (this.#dump !== 0) this.memory.wasm.rdbDumpClose(this.#dump);
    this.#dump = 0;
  }
}
