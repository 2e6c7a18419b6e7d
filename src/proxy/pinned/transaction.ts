// Sends a transaction to the owner of a pinned database. If a node rejects one of its commands, none has run.
import { encodeRequest } from "../../resp/encode.ts";
import { withRewrittenElements } from "../routing/exec-reply.ts";
import type { ShardLink } from "../upstream/link.ts";
import {
  deliverReply,
  errorText,
  ignoreReply,
  isError,
  ReplyCollector,
  type ReplyReceiver,
} from "../upstream/reply-collector.ts";
import {
  type DataAccess,
  type OwnerAdapter,
  PinnedRequest,
  type ReplyRewrite,
  rewriting,
} from "./request.ts";
import type { LinkStamp, PinnedSession } from "./session.ts";

const MULTI = encodeRequest(["MULTI"]);
const EXEC = encodeRequest(["EXEC"]);
const UNWATCH = encodeRequest(["UNWATCH"]);
const ABORT_PREFIX = /^EXECABORT Transaction discarded because of: /;

export interface PinnedCommand {
  readonly request: Uint8Array;
  readonly access: DataAccess;
  readonly adapt?: OwnerAdapter | undefined;
}

/** A transaction counts as a read only if it can be repeated without any effect. */
function accessOf(commands: readonly PinnedCommand[]): DataAccess {
  if (commands.every(({ access }) => access === "keyless")) return "keyless";
  return commands.every(({ access }) => access === "read") ? "read" : "write";
}

class TransactionRequest extends PinnedRequest {
  /** The errors of the current attempt before EXEC. */
  #errors: Uint8Array[] = [];
  #wasSent = false;

  constructor(
    session: PinnedSession,
    private readonly target: ReplyReceiver,
    private readonly commands: readonly PinnedCommand[],
    private readonly watch: LinkStamp | undefined,
  ) {
    super(session, target, accessOf(commands), EXEC);
  }

  override get needsOwnLink(): boolean {
    return this.watch !== undefined;
  }

  override transmit(link: ShardLink): void {
    const { session, watch } = this;
    // A rejected EXEC also ends the watch.
    if (watch !== undefined && (this.#wasSent || !session.isCurrent(watch))) return this.#abort(link);
    this.#wasSent = true;
    this.#errors = [];
    const rewrites = new Map<number, ReplyRewrite>();
    const onQueued = (reply: Uint8Array): void => void (isError(reply) && this.#errors.push(reply));
    this.sendCaching(link);
    link.send(ignoreReply, MULTI);
    for (const [i, command] of this.commands.entries()) {
      const { request = command.request, rewrite } = command.adapt?.() ?? {};
      if (rewrite !== undefined) rewrites.set(i, rewrite);
      link.send(new ReplyCollector(onQueued), request);
    }
    this.receiver =
      rewrites.size === 0
        ? this.target
        : rewriting(this.target, (reply) => withRewrittenElements(reply, rewrites));
    link.send(this, EXEC);
  }

  /** Replies as if a watched key had changed. A later WATCH may have used the current connection. */
  #abort(link: ShardLink): void {
    const { pool, profile } = this.session.client;
    this.receiver = rewriting(this.target, () =>
      pool.encodeReply(profile.protocol, (reply) => reply.nullArray()),
    );
    link.send(this, UNWATCH);
  }

  protected override isRejection(error: string): boolean {
    // Without EXECABORT, the node may have refused MULTI and run the commands one by one.
    const queueErrors = error.startsWith("EXECABORT ") ? this.#errors.map(errorText) : [];
    if ([error.replace(ABORT_PREFIX, ""), ...queueErrors].some((text) => super.isRejection(text)))
      return true;
    for (const reply of this.#errors) this.session.client.onQueued?.(reply);
    return false;
  }
}

export function executePinned(
  session: PinnedSession,
  commands: readonly PinnedCommand[],
  watch: LinkStamp | undefined,
): void {
  const { client } = session;
  const pendingReply = client.reserveReply();
  const request = new TransactionRequest(session, pendingReply, commands, watch);
  if (request.access === "keyless") session.confirmOwner();
  if (client.refusalOfTransactions === undefined) return session.submit(request);
  client.waitForLatestReply();
  session.locate();
  void client
    .refusalOfTransactions(session.sharedLink)
    .then((refusal) =>
      refusal === undefined ? session.submit(request) : deliverReply(pendingReply, refusal),
    );
}
