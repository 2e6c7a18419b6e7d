// Routes requests to the masters of the target by slot, and limits the memory of the unanswered requests. The first
// failure closes all links and rejects everything that waits.
import { SLOT_COUNT } from "../../../../assembly/abi.ts";
import { OperatorError } from "../../../client/errors.ts";
import { pinnedDatabaseOf } from "../../../engine/pinned-slots.ts";
import { every, type Timer } from "../../../io/clock.ts";
import type { ReplyValue } from "../../../resp/reply-reader.ts";
import type { Deployment } from "../../deployment.ts";
import type { Batch, Request } from "./batch.ts";
import { complete, RedirectQueue, type RedirectQueueOwner, refusalOf } from "./redirect-queue.ts";
import { BATCH_BYTES, type LinkOwner, type TargetLink } from "./target-link.ts";
import { TargetMasters } from "./target-masters.ts";

/** `ready` waits above this many unanswered bytes, plus two batches per master. */
const WINDOW_BYTES = 2 ** 21;
const READY = Promise.resolve();

export class Router implements LinkOwner, RedirectQueueOwner {
  readonly masters: TargetMasters;
  readonly owners: TargetLink[];
  readonly spareBatches: Batch[] = [];
  avoidsEviction = false;
  readonly #failure = Promise.withResolvers<never>();
  /** Rejects on the first failure. Stays pending after `close`. */
  readonly failure = this.#failure.promise;
  #stopped: { readonly error: unknown } | undefined;
  readonly #redirectQueues = new Map<number, RedirectQueue>();
  readonly #pinnedQueues = new Set<RedirectQueue>();
  #pendingBytes = 0;
  readonly #onReady: (() => void)[] = [];
  /** The rejection callbacks of the pending `wait` calls. */
  readonly #waits = new Set<(error: unknown) => void>();
  readonly #timer: Timer;

  constructor(
    private readonly deployment: Deployment,
    readonly timeoutMs: number,
  ) {
    this.failure.catch(() => {}); // `ready` and `flushed` report the same error
    this.masters = new TargetMasters(deployment, this);
    this.owners = Array.from({ length: SLOT_COUNT }, () => this.masters.links[0]!);
    for (const [index, { slots }] of deployment.shards.entries())
      for (const { start, end } of slots) this.owners.fill(this.masters.links[index]!, start, end + 1);
    this.#timer = every(1000, () => {
      for (const link of this.masters.opened) link.tick(timeoutMs);
    });
  }

  /**
   * Returns a batch with room for one request of `size` bytes, which the caller must commit at once.
   * @param tailBytes the size of the tail that the caller will attach
   */
  reserve(database: number, slot: number, size: number, tailBytes = 0): Batch {
    if (this.isWatched(slot)) return this.#redirectQueues.get(slot)!.reserve(size, tailBytes);
    return this.owners[slot]!.reserve(database, size);
  }

  /** Call after attaching a tail, so that `ready` counts its bytes. */
  seal(slot: number): void {
    this.owners[slot]!.seal();
  }

  ready(): Promise<void> {
    if (this.#stopped === undefined && this.#hasRoom) return READY;
    return this.wait((resolve) => this.#onReady.push(resolve));
  }

  /** Resolves when all requests so far have been applied. Later requests do not delay it. */
  async flushed(): Promise<void> {
    await Promise.all(this.masters.links.map((link) => link.settled()));
    await Promise.all(Array.from(this.#redirectQueues.values(), (queue) => queue.settled()));
  }

  close(error: unknown = new OperatorError("the connections to the target are closed")): void {
    if (this.#stopped !== undefined) return;
    this.#stopped = { error };
    this.#timer.stop();
    for (const link of this.masters.opened) link.close();
    for (const reject of this.#waits) reject(error);
    this.#waits.clear();
  }

  fail(error: unknown): void {
    if (this.#stopped === undefined) this.#failure.reject(error);
    this.close(error);
  }

  wait<T>(start: (resolve: (value: T) => void) => void): Promise<T> {
    if (this.#stopped !== undefined) return Promise.reject(this.#stopped.error);
    return new Promise((resolve, reject) => {
      this.#waits.add(reject);
      start((value) => {
        this.#waits.delete(reject);
        resolve(value);
      });
    });
  }

  get isStopped(): boolean {
    return this.#stopped !== undefined;
  }

  addPending(bytes: number): void {
    this.#pendingBytes += bytes;
    this.#wakeIfRoom();
  }

  #wakeIfRoom(): void {
    if (this.#onReady.length > 0 && this.#hasRoom) for (const resolve of this.#onReady.splice(0)) resolve();
  }

  isWatched(slot: number): boolean {
    return this.#redirectQueues.size > 0 && this.#redirectQueues.has(slot);
  }

  inspect(link: TargetLink, request: Request, replies: readonly ReplyValue[]): void {
    if (this.deployment.isCluster && refusalOf(replies) !== undefined)
      return (this.#redirectQueues.get(request.slot) ?? this.#startQueue(link, request.slot)).addRefused(
        request,
      );
    complete(link, request, replies);
    this.#redirectQueues.get(request.slot)?.checkApplied(link, request);
  }

  get #hasRoom(): boolean {
    if (this.#pinnedQueues.size > 0) return false;
    return this.#pendingBytes < WINDOW_BYTES + 2 * BATCH_BYTES * this.masters.links.length;
  }

  #startQueue(link: TargetLink, slot: number): RedirectQueue {
    const queue = new RedirectQueue(this);
    this.#redirectQueues.set(slot, queue);
    // A source could refill the queue of a pinned database forever, so `ready` waits until pipelining has resumed.
    if (pinnedDatabaseOf(slot) !== undefined) this.#pinnedQueues.add(queue);
    const onEmpty = (): void => {
      this.#redirectQueues.delete(slot);
      if (this.#pinnedQueues.delete(queue)) this.#wakeIfRoom();
    };
    queue.run(link, onEmpty).catch((error: unknown) => this.fail(error));
    return queue;
  }
}
