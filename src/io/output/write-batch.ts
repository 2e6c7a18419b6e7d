// Batches the socket writes of one event-loop iteration, and flushes them after all readable sockets have
// been read. Waking a sleeping peer process costs more than the write itself. The first write of a batch
// wakes the peer, and the other writes are done by the time the peer is scheduled. Under load, many
// connections to the same process therefore share one wakeup.
//
// With a single active connection, batching would only add latency, so its writes go out directly. One
// iteration is still batched periodically, to detect whether more connections have become active.
import { setImmediate } from "../time/real-time.ts";
import { soon } from "../clock.ts";
import { FaultDomain } from "../fault-domain.ts";
import { yieldCpu } from "../scheduling.ts";
import { GatheredOutput, type Outlet, type OutputBuffer } from "./gathered-output.ts";
import { WriteScheduler } from "./write-scheduler.ts";

/** Large enough to merge the messages of many publishers. Only the used part takes physical memory. */
const CAPACITY_BYTES = 1_048_576;
/** Larger writes bypass the batch, because copying them costs more than batching saves. */
const LONG_BYTES = 16_384;
/** With a single active connection, an iteration is batched again after this many direct writes. */
const MAX_DIRECT_WRITES = 32;

export class WriteBatch implements OutputBuffer {
  readonly scheduler = new WriteScheduler();
  #beforeWriteHooks: readonly (() => void)[] = [];
  readonly #gathered = new GatheredOutput(CAPACITY_BYTES);
  /** True while a flush is scheduled for the end of this iteration. */
  #isOpen = false;
  #isShared = true;
  #directWrites = 0;

  take(outlet: Outlet, bytes: Uint8Array, from: number, to: number): boolean {
    if (!this.#isShared && !this.#isOpen && ++this.#directWrites < MAX_DIRECT_WRITES) {
      this.#prepare();
      return false;
    }
    if (to - from > LONG_BYTES) {
      this.flush();
      return false;
    }
    if (!this.#gathered.add(outlet, bytes, from, to)) {
      this.flush();
      this.#gathered.add(outlet, bytes, from, to);
    }
    if (!this.#isOpen) {
      this.#isOpen = true;
      setImmediate(this.#end);
    }
    return true;
  }

  /** Ends direct writes, because several connections have input now. Each direct write may need a write of the AOF. */
  expectSeveral(): void {
    this.#isShared = true;
  }

  afterAll(then: () => void): void {
    this.flush();
    then();
  }

  /**
   * Registers a hook that runs before any output is written. The hook is removed when the caller's fault domain ends.
   * @returns a function that removes the hook
   */
  beforeWrite(work: () => void): () => void {
    const domain = FaultDomain.current;
    const prepare = (): void => (domain === undefined ? work() : domain.repeat(work));
    this.#beforeWriteHooks = [...this.#beforeWriteHooks, prepare];
    const abort = (): void => {
      this.#beforeWriteHooks = this.#beforeWriteHooks.filter((other) => other !== prepare);
    };
    const resource = { abort };
    domain?.own(resource);
    return () => {
      domain?.disown(resource);
      abort();
    };
  }

  flush(): void {
    this.#prepare();
    this.#gathered.write();
  }

  #prepare(): void {
    for (const prepare of this.#beforeWriteHooks) prepare();
  }

  readonly #end = (): void => {
    this.#isOpen = false;
    this.#isShared = this.#gathered.isShared;
    this.#directWrites = 0;
    this.flush();
  };
}

/** The write batch of this process, shared by all its nodes. */
export let writeBatch = new WriteBatch();

/** Selects the batch of another process. The simulator calls this whenever it switches processes. */
export function replaceWriteBatch(batch: WriteBatch): void {
  writeBatch = batch;
}

/**
 * Calls `step` after the I/O events that are ready now have been handled and their replies written. Use this
 * function for the steps of long-running work. With a plain `setImmediate`, the step could run before the
 * batch is flushed, and would then delay the buffered replies.
 */
export function afterReplies(step: () => void): void {
  soon(() => {
    writeBatch.flush();
    yieldCpu(); // with few cores, a client that was just answered may be waiting for this core
    step();
  });
}
