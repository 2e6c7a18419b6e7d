// Implements WATCH and EXEC on a pinned database. If a node rejects one command of a transaction, none has run.
import { abortedBy, ReplyError } from "../../resp/errors.ts";
import type { ProxyClient } from "../connection/client.ts";
import { EXEC, MULTI, UNWATCH } from "../sharded/transaction.ts";
import type { ShardLink } from "../upstream/link.ts";
import {
  errorBytes,
  errorText,
  ignoreReply,
  isError,
  ReplyCollector,
  type ReplyReceiver,
} from "../upstream/reply-collector.ts";
import { rewriteOfExec, rewriting } from "../upstream/rewriting.ts";
import type { LinkState, Owner } from "./owner.ts";
import type { OwnerQueue } from "./request-queue.ts";
import { type OwnerCommand, PinnedRequest } from "./request.ts";

const ABORT_PREFIX = /^EXECABORT Transaction discarded because of: /;

export interface QueuedCommand {
  readonly bytes: Uint8Array;
  readonly command: OwnerCommand;
}

export class OwnerWatch implements LinkState {
  /** "lost" means that the owner no longer watches the keys, so EXEC must reply as if one had changed. */
  state: "none" | "active" | "lost" = "none";

  get isActive(): boolean {
    return this.state === "active";
  }

  onLost(): void {
    if (this.isActive) this.state = "lost";
  }
}

function combine(queued: readonly QueuedCommand[]): OwnerCommand {
  const kinds = new Set(queued.map(({ command }) => command.access));
  const waits = queued.flatMap(({ command }) => command.after ?? []);
  return {
    access: kinds.has("write") || kinds.has("script") ? "write" : kinds.has("message") ? "message" : "read",
    after: waits.length === 0 ? undefined : Promise.all(waits),
  };
}

export class TransactionRequest extends PinnedRequest {
  /** The errors of the current attempt before EXEC. */
  #errors: Uint8Array[] = [];

  /** @param watch undefined for a transaction without WATCH */
  constructor(
    private readonly session: {
      readonly client: ProxyClient;
      readonly owner: Owner;
      readonly queue: OwnerQueue;
    },
    target: ReplyReceiver,
    private readonly queued: readonly QueuedCommand[],
    private readonly watch: OwnerWatch | undefined,
  ) {
    super(session.queue, target, combine(queued), EXEC);
  }

  override transmit(link: ShardLink): void {
    this.#errors = [];
    if (this.watch?.isActive === false) {
      this.receiver = rewriting(this.target, () => this.session.client.encode((reply) => reply.nullArray()));
      return link.send(this, UNWATCH);
    }
    const adapted = this.queued.map(({ command }) => command.adapt?.(link));
    this.receiver = rewriting(this.target, rewriteOfExec(adapted.map((each) => each?.rewrite)));
    const onQueued = (reply: Uint8Array): void => {
      if (isError(reply)) this.#errors.push(reply);
    };
    this.sendCaching(link);
    link.send(ignoreReply, MULTI);
    for (const [i, { bytes }] of this.queued.entries())
      link.send(new ReplyCollector(onQueued), adapted[i]?.request ?? bytes);
    link.send(this, EXEC);
  }

  override refuse(error: ReplyError): void {
    super.refuse(abortedBy(error));
  }

  /** A rejected EXEC also ends the watch, unless the node has handed it over before. */
  override onRejected(): void {
    if (!this.session.owner.hasMoved) this.watch?.onLost();
  }

  protected override rejectionIn(error: string): string | undefined {
    // Without EXECABORT, the node may have refused MULTI and run the commands one by one.
    const queueErrors = error.startsWith("EXECABORT ") ? this.#errors.map(errorText) : [];
    const cause = [error.replace(ABORT_PREFIX, ""), ...queueErrors].find((text) => super.rejectionIn(text));
    if (cause !== undefined) return cause;
    for (const reply of this.#errors) this.session.client.onQueued?.(reply);
    // The client has received QUEUED for each command, so EXEC must name the cause.
    const [first] = queueErrors;
    if (first !== undefined)
      this.receiver = rewriting(this.target, () => errorBytes(abortedBy(new ReplyError(first))));
    return undefined;
  }
}
