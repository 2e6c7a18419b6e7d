// Implements `command()` over TCP, because the node may run in another process.
import { CommandLink } from "../../client/command-link.ts";
import { shortReasonOf } from "../../client/errors.ts";
import type { Target } from "../../client/resp-client.ts";
import { commandTable } from "../../commands/families.ts";
import type { Row } from "../../commands/table.ts";
import type { Args } from "../../engine/args.ts";
import { waitAtMost } from "../../io/clock.ts";
import { keepAliveWhile, stopKeepingAlive } from "../../io/time/keep-alive.ts";
import { backoff, retryWhile } from "../../io/time/polling.ts";
import { decodeRequest } from "../../proxy/routing/request-table.ts";
import type { CommandReply } from "../api.ts";
import { encodeCall } from "../command.ts";
import { decodeReply } from "../requests/reply.ts";
import { refuseConnectionState } from "../requests/request.ts";

const CONNECT_TIMEOUT_MS = 2000;

/** The state of one handle. All handles of a directory share one Commands. */
export interface Caller {
  isClosed: boolean;
  readonly timeoutMs: number;
  /** Each blocking command has its own connection, so that it does not delay later calls. */
  readonly blockedLinks: Set<CommandLink>;
}

export class Commands {
  #link: CommandLink | undefined;
  /** The connection attempt that opened `#link`, or that is in progress. Calls wait for it in order. */
  #connecting: Promise<CommandLink> | undefined;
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

  async run(call: readonly unknown[], caller: Caller): Promise<CommandReply> {
    if (caller.isClosed) throw closedError();
    const request = encodeCall(call);
    const args = decodeRequest(request);
    const row = commandTable.rows[commandTable.resolveArgs(args)];
    refuseConnectionState(row);
    const isBlocking = row !== undefined && canBlockOnKeys(row, args);
    this.#pendingCalls++;
    keepAliveWhile(this.#hasPendingCalls);
    try {
      return decodeReply(
        await (isBlocking ? this.#sendAlone(request, caller) : this.#sendInOrder(request, caller)),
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
    this.#link?.close();
  }

  #sendInOrder(request: Uint8Array, caller: Caller): Promise<Uint8Array> {
    if (this.#link?.isClosed) this.#link = this.#connecting = undefined;
    this.#connecting ??= this.#connect(caller.timeoutMs, () => this.#isClosed).then(
      (link) => (this.#link = link),
      (error: unknown) => {
        this.#connecting = undefined;
        throw error;
      },
    );
    const reply = this.#connecting.then((link) => send(link, request));
    this.#latest = Promise.allSettled([reply]).then(() => {});
    return reply;
  }

  async #sendAlone(request: Uint8Array, caller: Caller): Promise<Uint8Array> {
    await this.#latest;
    const link = await this.#connect(caller.timeoutMs, () => caller.isClosed);
    caller.blockedLinks.add(link);
    try {
      if (caller.isClosed) throw closedError();
      return await send(link, request);
    } finally {
      caller.blockedLinks.delete(link);
      link.close();
    }
  }

  /** Waits through a takeover. The connection does not keep the process alive. */
  async #connect(timeoutMs: number, isClosed: () => boolean): Promise<CommandLink> {
    const link = await retryWhile(
      () => !isClosed(),
      () => CommandLink.open(this.target, CONNECT_TIMEOUT_MS),
      { intervalMs: backoff(10, 1.2, 100), timeoutMs },
    ).catch((error: unknown) => {
      if (isClosed()) throw closedError();
      throw new Error(`the server is unavailable: ${this.server.problem ?? shortReasonOf(error)}`);
    });
    link.unref();
    if (!isClosed()) return link;
    link.close();
    throw closedError();
  }
}

/** WAIT and WAITAOF do not count: they refer to the earlier writes of their connection. */
function canBlockOnKeys({ command, fullName }: Row, args: Args): boolean {
  if (!fullName.startsWith("xread"))
    return command.flags.includes("blocking") && !fullName.startsWith("wait");
  return Array.from({ length: args.count }).some((_, i) => args.is(i, "BLOCK"));
}

const closedError = (): Error => new Error("this handle of openServer is closed");

/** Never repeats a request, because the server may have run it. */
const send = (link: CommandLink, request: Uint8Array): Promise<Uint8Array> =>
  link.askEncoded(request).catch((cause: unknown) => {
    throw new Error("the connection closed before the server replied, so the command may have run", {
      cause,
    });
  });
