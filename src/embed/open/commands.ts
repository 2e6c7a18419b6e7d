// Implements `command()` over TCP, because the node may run in another process.
import { shortReasonOf } from "../../client/errors.ts";
import type { Target } from "../../client/resp-client.ts";
import { waitAtMost } from "../../io/clock.ts";
import { keepAliveWhile, stopKeepingAlive } from "../../io/time/keep-alive.ts";
import { backoff, retryWhile } from "../../io/time/polling.ts";
import type { CommandReply } from "../api.ts";
import { decodeReply } from "../requests/reply.ts";
import { makeRepeatable, prepareCall } from "./call.ts";
import { ServerLink } from "./server-link.ts";

/** The state of one handle. All handles of a directory share one Commands. */
export interface Caller {
  isClosed: boolean;
  readonly timeoutMs: number;
  /** Each blocking command has its own connection, so that it does not delay later calls. */
  readonly blockedLinks: Set<ServerLink>;
}

interface Call {
  readonly database: number | undefined;
  readonly request: Uint8Array;
  resolve(reply: Uint8Array): void;
  reject(error: unknown): void;
}

export class Commands {
  #link: ServerLink | undefined;
  #isConnecting = false;
  /** The calls for `#link` that have no reply yet, in their order. */
  readonly #unanswered = new Set<Call>();
  /** Resolves when the latest call on `#link` has settled. */
  #latest: Promise<unknown> = Promise.resolve();
  #pendingCalls = 0;
  #isClosed = false;
  readonly #hasPendingCalls = (): boolean => this.#pendingCalls > 0;

  /** @param server `problem` is the reason why the server is unavailable */
  constructor(
    private readonly target: Target,
    private readonly server: { readonly problem: string | undefined },
  ) {}

  async run(database: number, call: readonly unknown[], caller: Caller): Promise<CommandReply> {
    if (caller.isClosed) throw closedError();
    const { request, isBlocking, runsWhileBusy } = prepareCall(call);
    this.#pendingCalls++;
    keepAliveWhile(this.#hasPendingCalls);
    try {
      return decodeReply(
        await (isBlocking
          ? this.#sendAlone(database, call, caller)
          : this.#sendInOrder(runsWhileBusy ? undefined : database, request, caller)),
      );
    } finally {
      if (--this.#pendingCalls === 0) stopKeepingAlive(this.#hasPendingCalls);
    }
  }

  /** Rejects the caller's blocked calls, and waits for the other calls. */
  async release(caller: Caller): Promise<void> {
    caller.isClosed = true;
    for (const link of caller.blockedLinks) link.close();
    await waitAtMost(caller.timeoutMs, this.#latest);
  }

  close(): void {
    this.#isClosed = true;
    if (this.#isConnecting) this.#rejectUnanswered(closedError());
    this.#link?.close();
  }

  /** Spares the server the wait for this connection. A rejected call could change the exit code. */
  onExit(): void {
    if (this.#pendingCalls === 0) this.#link?.close();
  }

  #sendInOrder(
    database: number | undefined,
    request: Uint8Array,
    { timeoutMs }: Caller,
  ): Promise<Uint8Array> {
    const reply = new Promise<Uint8Array>((resolve, reject) => {
      const call = { database, request, resolve, reject };
      this.#unanswered.add(call);
      if (this.#link !== undefined) this.#send(this.#link, call, timeoutMs);
      else void this.#reconnect(timeoutMs);
    });
    this.#latest = Promise.allSettled([reply]).then(() => {});
    return reply;
  }

  #send(link: ServerLink, call: Call, timeoutMs: number): void {
    link.send(call.database, call.request).then(
      (reply) => {
        if (reply === undefined) {
          if (this.#link === link) void this.#reconnect(timeoutMs);
        } else if (this.#unanswered.delete(call)) call.resolve(reply);
      },
      (error: unknown) => this.#unanswered.delete(call) && call.reject(error),
    );
  }

  /** Sends the calls that have not run. The previous link has settled all others before the new one is open. */
  async #reconnect(timeoutMs: number): Promise<void> {
    if (this.#isConnecting) return;
    this.#isConnecting = true;
    this.#link?.close();
    this.#link = undefined;
    try {
      const link = (this.#link = await this.#connect(timeoutMs, () => this.#isClosed));
      for (const call of this.#unanswered) this.#send(link, call, timeoutMs);
    } catch (error) {
      this.#rejectUnanswered(error);
    } finally {
      this.#isConnecting = false;
    }
  }

  #rejectUnanswered(error: unknown): void {
    for (const call of this.#unanswered) call.reject(error);
    this.#unanswered.clear();
  }

  async #sendAlone(database: number, call: readonly unknown[], caller: Caller): Promise<Uint8Array> {
    const [request] = await Promise.all([
      makeRepeatable(call, (query) => this.run(database, query, caller)),
      this.#latest,
    ]);
    for (;;) {
      const link = await this.#connect(caller.timeoutMs, () => caller.isClosed);
      caller.blockedLinks.add(link);
      try {
        if (caller.isClosed) throw closedError();
        const reply = await link.send(database, request);
        if (reply !== undefined) return reply;
      } finally {
        caller.blockedLinks.delete(link);
        link.close();
      }
    }
  }

  /** Waits through a takeover. */
  async #connect(timeoutMs: number, isClosed: () => boolean): Promise<ServerLink> {
    const link = await retryWhile(
      () => !isClosed(),
      () => ServerLink.open(this.target),
      { intervalMs: backoff(10, 1.2, 100), timeoutMs },
    ).catch((error: unknown) => {
      if (isClosed()) throw closedError();
      throw new Error(`the server is unavailable: ${this.server.problem ?? shortReasonOf(error)}`);
    });
    if (!isClosed()) return link;
    link.close();
    throw closedError();
  }
}

const closedError = (): Error => new Error("this handle of openServer is closed");
