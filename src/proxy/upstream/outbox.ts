// Collects a connection's output and writes it at the end of the event-loop iteration, so that many requests
// or replies share one write. Unlike the write batch of a node, an outbox can wait several iterations.
import { copyBytes } from "../../base/copies.ts";
import { FaultDomain } from "../../io/fault-domain.ts";
import { writeBatch } from "../../io/output/write-batch.ts";
import type { Connection } from "../../io/sockets.ts";
import { setImmediate } from "../../io/time/real-time.ts";

const FIRST_BYTES = 512;
/** Larger data is written without copying, if no other data would share the write. */
const DIRECT_WRITE_BYTES = 2048;
/** Larger data is always written without copying. */
const LONG_BYTES = 16_384;
/** Large enough for all clients' requests to one shard in one iteration. */
export const SHARD_BUFFER_BYTES = 65_536;

/** Output may wait this many iterations for more, because several shards reply to one pipeline. */
const MAX_DELAY_ITERATIONS = 4;

/** The outboxes that have output, by the write batch of their event loop. The simulator runs several loops. */
const scheduledByLoop = new WeakMap<object, Outbox[]>();

const endIterationOf = (box: Outbox): void => box.endIteration();

/** Runs in no fault domain, because a domain can end first. */
function endIteration(scheduled: Outbox[]): void {
  for (const box of scheduled.splice(0)) {
    if (box.domain === undefined) box.endIteration();
    else box.domain.run(endIterationOf, box, undefined);
  }
}

export class Outbox {
  readonly domain = FaultDomain.current;
  readonly #scheduled = scheduledByLoop.get(writeBatch) ?? [];
  #bytes = new Uint8Array(FIRST_BYTES);
  #end = 0;
  #isScheduled = false;
  #iterations = 0;

  /**
   * @param expectsMore returns true if more output will follow soon
   * @param maxBytes the maximum buffer size, at least `LONG_BYTES`
   */
  constructor(
    private readonly connection: Pick<Connection, "write">,
    private readonly expectsMore: () => boolean,
    private readonly maxBytes = LONG_BYTES,
  ) {
    scheduledByLoop.set(writeBatch, this.#scheduled);
  }

  /** Sends the bytes in [from, to). The caller may reuse them. */
  put(bytes: Uint8Array, from: number, to: number): void {
    const length = to - from;
    if (length > LONG_BYTES || (length > DIRECT_WRITE_BYTES && this.#end === 0 && !this.expectsMore())) {
      this.flush();
      return this.connection.write(bytes, from, to);
    }
    if (this.#end + length > this.#bytes.length) this.#ensureCapacity(length);
    this.#end = copyBytes(bytes, from, to, this.#bytes, this.#end);
    if (!this.#isScheduled) this.#schedule();
  }

  #schedule(): void {
    this.#isScheduled = true;
    if (this.#scheduled.push(this) === 1) setImmediate(() => endIteration(this.#scheduled));
  }

  endIteration(): void {
    this.#isScheduled = false;
    if (this.#end > 0 && this.expectsMore() && ++this.#iterations < MAX_DELAY_ITERATIONS) this.#schedule();
    else this.flush();
  }

  flush(): void {
    this.#iterations = 0;
    const end = this.#end;
    this.#end = 0;
    if (end > 0) this.connection.write(this.#bytes, 0, end);
  }

  #ensureCapacity(length: number): void {
    if (this.#end + length > this.maxBytes) this.flush();
    const needed = this.#end + length;
    if (needed <= this.#bytes.length) return;
    const larger = new Uint8Array(Math.min(this.maxBytes, needed * 2));
    larger.set(this.#bytes.subarray(0, this.#end));
    this.#bytes = larger;
  }
}
