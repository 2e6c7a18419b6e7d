// What goes out on one connection during one turn of the event loop, written at its end: requests of many clients to a shard
// share a write, and so do the answers of several shards to a client. The turn of io/write-batch.ts keeps what is sent in order and
// writes whenever the receiver changes, which between shards it does all the time.
import { soon } from "../../io/clock.ts";
import type { Connection } from "../../io/sockets.ts";
import { copyBytes } from "../../resp/copies.ts";

const FIRST_BYTES = 512;
/** From here on a run that nothing else goes with is not copied first. */
const DIRECT_WRITE_BYTES = 2048;
/** Longer runs are written by themselves. */
const LONG_BYTES = 16_384;
/** What goes to a shard in a turn, from all clients, should fit. */
export const SHARD_BUFFER_BYTES = 65_536;

/** So many turns what goes out may wait for more that is on its way: a pipeline is answered by several shards. */
const MAX_DELAY_ITERATIONS = 4;

let scheduled: Outbox[] = [];

function endIteration(): void {
  const boxes = scheduled;
  scheduled = [];
  for (const box of boxes) box.endIteration();
}

export class Outbox {
  #bytes = new Uint8Array(FIRST_BYTES);
  #end = 0;
  #isScheduled = false;
  #iterations = 0;

  /**
   * @param expectsMore whether more will soon follow what is there
   * @param maxBytes what may be gathered, `LONG_BYTES` at least
   */
  constructor(
    private readonly connection: Connection,
    private readonly expectsMore: () => boolean,
    private readonly maxBytes = LONG_BYTES,
  ) {}

  /** Takes the bytes in [from, to); they may be used again when this returns. */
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
    if (scheduled.push(this) === 1) soon(endIteration);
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
