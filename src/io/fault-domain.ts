// Isolates the nodes that share one process. In this project, a fault domain is not a rack or zone: it is an
// in-process scope that contains one node with its timers, sockets and files. An unexpected exception leaves
// the node's state untrustworthy, so nothing in the domain runs after such an exception. Each node has its
// own domain, so a crash stops neither the other nodes nor the process.
//
// Timers (clock.ts), listeners and connections (sockets.ts) and locks belong to the domain that was current
// when they were created, and their callbacks run in that domain.
//
// A domain can be paused, like a process between SIGSTOP and SIGCONT. Its callbacks are then queued, and run
// when the domain resumes.
import { TransientMap } from "./memory/transient-map.ts";
import type { SourceAddress } from "./transport/transport.ts";

/** An open resource that a domain owns, such as a timer, socket or file. */
export interface Resource {
  /** Closes the resource immediately, without calling any callbacks in the domain. */
  abort(): void;
  /** Called when the domain is paused. Incoming data should stay in the kernel's buffers. */
  onDomainPause?(): void;
  onDomainResume?(): void;
}

let current: FaultDomain | undefined;

function setCurrent(domain: FaultDomain | undefined): FaultDomain | undefined {
  const before = current;
  current = domain;
  return before;
}

export class FaultDomain {
  /** False to let the process exit while timers of this domain are pending. Applies to later timers. */
  keepsProcessAlive = true;
  /** Called for each outbound TCP connection of this domain. With undefined, the system chooses the address. */
  sourceAddress: () => SourceAddress | undefined = () => undefined;
  readonly #resources = TransientMap.byObject<Resource, Resource>();
  #hasEnded = false;
  /** Callbacks to run, in order, when the domain resumes; undefined if it is not paused. */
  #deferred: (() => void)[] | undefined;
  /** True if the domain has ended or is paused. A single flag keeps the hot path to one check. */
  #isHalted = false;

  /** @param onFailure called with the first exception, while the domain's resources are still open */
  constructor(private readonly onFailure: (cause: unknown) => void) {}

  /** The domain of the code that is running now. */
  static get current(): FaultDomain | undefined {
    return current;
  }

  /** True once the domain has failed or was aborted. */
  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  get isPaused(): boolean {
    return this.#deferred !== undefined;
  }

  /** The domain's open resources. */
  get resources(): Iterable<Resource> {
    return this.#resources.values();
  }

  /**
   * Registers a resource to be aborted with the domain. Aborts it immediately if the domain has already
   * ended.
   */
  own(resource: Resource): void {
    if (this.#hasEnded) return resource.abort();
    this.#resources.set(resource, resource);
    if (this.#isHalted) resource.onDomainPause?.();
  }

  disown(resource: Resource): void {
    this.#resources.delete(resource);
  }

  /**
   * Runs `work(a, b)` in the domain. The call is deferred if the domain is paused, and dropped if it has
   * ended. An exception fails the domain. The arguments are passed separately to avoid allocating a closure.
   */
  run<A, B>(work: (a: A, b: B) => void, a: A, b: B): void {
    if (this.#isHalted) return this.#defer(work, a, b);
    const outer = setCurrent(this);
    try {
      work(a, b);
    } catch (error) {
      this.fail(error);
    } finally {
      setCurrent(outer);
    }
  }

  /**
   * Queues a call that `resume` will run. This is a separate method because a closure inside `run` would
   * cause an allocation on every call to `run`.
   */
  #defer<A, B>(work: (a: A, b: B) => void, a: A, b: B): void {
    this.#deferred?.push(() => this.run(work, a, b));
  }

  /** Like `run`, for periodic work: the call is skipped instead of deferred while the domain is paused. */
  repeat(work: () => void): void {
    if (!this.#isHalted) this.run(begin, work, undefined);
  }

  /** Runs `work` in the domain and lets exceptions propagate to the caller. */
  within<T>(work: () => T): T {
    const outer = setCurrent(this);
    try {
      return work();
    } finally {
      setCurrent(outer);
    }
  }

  /** Reports the error and aborts all resources. Has no effect if the domain has already ended. */
  fail(cause: unknown): void {
    if (this.#hasEnded) return;
    this.#end();
    try {
      this.onFailure(cause);
    } finally {
      this.abort();
    }
  }

  /** Ends the domain and aborts all its resources. */
  abort(): void {
    this.#end();
    const resources = [...this.resources];
    for (const resource of resources) this.disown(resource);
    let problem: unknown;
    for (const resource of resources) {
      try {
        resource.abort();
      } catch (error) {
        problem ??= error; // still abort the remaining resources
      }
    }
    if (problem !== undefined) throw problem;
  }

  #end(): void {
    this.#hasEnded = this.#isHalted = true;
    this.#deferred = undefined;
  }

  /** Suspends all callbacks until `resume`. The clocks keep running. */
  pause(): void {
    if (this.#isHalted) return;
    this.#isHalted = true;
    this.#deferred = [];
    for (const resource of this.resources) resource.onDomainPause?.();
  }

  /** Resumes the domain and runs the deferred callbacks. */
  resume(): void {
    const deferred = this.#deferred;
    if (deferred === undefined) return;
    this.#deferred = undefined;
    this.#isHalted = false;
    for (const resource of this.resources) resource.onDomainResume?.(); // before the deferred callbacks, which may create resources that were never paused
    for (const work of deferred) work();
  }
}

function begin(work: () => void): void {
  work();
}

/**
 * Returns a wrapper that runs `work` in the domain that is current now. Returns `work` itself if there is no
 * current domain.
 */
export function contained<A extends readonly unknown[]>(work: (...args: A) => void): (...args: A) => void {
  const domain = current;
  if (domain === undefined) return work;
  return (...args) => domain.run(call, work, args);
}

function call<A extends readonly unknown[]>(work: (...args: A) => void, args: A): void {
  work(...args);
}
