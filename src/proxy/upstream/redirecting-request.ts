// A request to a cluster that follows MOVED and ASK redirects, and retries after TRYAGAIN.
import { bytesOf } from "../../base/byte-text.ts";
import { joinBytes } from "../../base/copies.ts";
import { withoutSecret } from "../../client/redirect.ts";
import { after } from "../../io/clock.ts";
import { IN_SCRIPT, withoutScriptMark } from "../../resp/bound-connection.ts";
import { encodeRequest } from "../../resp/encode.ts";
import type { ReplyError } from "../../resp/errors.ts";
import type { ShardLink } from "./link.ts";
import { deliverReply, errorText, ignoreReply, type ReplyReceiver } from "./reply-collector.ts";
import { isScript } from "./script-guard.ts";
import type { Redirects, RedirectTarget } from "./shard-set.ts";
import type { ProxyShard } from "./shard.ts";

export const MAX_REDIRECTS = 16;
/** TRYAGAIN means that a migration has moved only some of the request's keys, which does not last long. */
export const TRY_AGAIN_MS = 10;
export const ASKING = encodeRequest(["ASKING"]);
export const PINNED_DATABASE_ADVICE =
  "use a pinned database: set cluster-pinned-databases yes on slotmesh nodes, and end the URL with /1";
const MINUS = "-".charCodeAt(0);
/** Redis and Valkey do not mark a script's own errors. A node sends these before a script has written. */
const SCRIPT_MAY_RETRY =
  /^TRYAGAIN (Multiple keys request during rehashing of slot$|A failover is in progress)/;
const SCRIPT_ACROSS_SLOTS =
  /^ERR (Script|Command .* in script) attempted to access (a non local key|keys that do)/;

/** Passes on an error that is not followed, which may be the last of too many redirects. */
export function deliverError(receiver: ReplyReceiver, error: Uint8Array): void {
  const text = errorText(error);
  const safe = SCRIPT_ACROSS_SLOTS.test(text)
    ? `${text} For keys in several slots, ${PINNED_DATABASE_ADVICE}`
    : withoutSecret(withoutScriptMark(text));
  deliverReply(receiver, safe === text ? error : bytesOf(`-${safe.trimEnd()}\r\n`));
}

/** Calls `send` as soon as the target may receive requests. Calls for one target keep their order. */
export function whenReady({ subscribed }: RedirectTarget, send: () => void): void {
  if (subscribed === undefined) send();
  else void subscribed.then(send);
}

export interface RetryContext {
  readonly redirects: Redirects;
  /** Returns the connection to the target of a redirect. */
  linkTo(shard: ProxyShard): ShardLink;
  /** Returns true if a delayed retry keeps the order of the client's requests. */
  claimRetry(): boolean;
  /** For a read from a replica: the fallback if the replica fails. */
  readonly master?: ShardLink | undefined;
}

export class RedirectingRequest implements ReplyReceiver {
  /** The chunks of an error reply. Undefined once the reply is known to be no error; it is then streamed. */
  #error: Uint8Array[] | undefined = [];
  #redirects = 0;

  constructor(
    private readonly request: Uint8Array,
    private readonly receiver: ReplyReceiver,
    private readonly retryContext: RetryContext,
    private link: ShardLink,
  ) {}

  send(): void {
    this.link.send(this, this.request);
  }

  take(bytes: Uint8Array, from: number, to: number, isLast: boolean): void {
    if (this.#error?.length === 0 && bytes[from] !== MINUS) this.#error = undefined;
    if (this.#error === undefined) return this.receiver.take(bytes, from, to, isLast);
    this.#error.push(bytes.slice(from, to));
    if (!isLast) return;
    const error = joinBytes(this.#error.splice(0));
    if (!this.#follow(errorText(error))) deliverError(this.receiver, error);
  }

  fail(error: ReplyError): void {
    if (this.#error === undefined || !this.#retryOnMaster()) this.receiver.fail(error);
  }

  /** Returns false if there is no fallback, or if it has already been tried. */
  #retryOnMaster(): boolean {
    const { master } = this.retryContext;
    if (master === undefined || master === this.link) return false;
    this.#error = [];
    this.link = master;
    this.send();
    return true;
  }

  /** Returns true if the request is sent again. */
  #follow(error: string): boolean {
    if (++this.#redirects > MAX_REDIRECTS || error.includes(IN_SCRIPT)) return false;
    if (/^(LOADING|MASTERDOWN) /.test(error)) return this.#retryOnMaster();
    if (error.startsWith("TRYAGAIN ")) {
      if (isScript(this.request) && !SCRIPT_MAY_RETRY.test(error)) return false;
      if (!this.retryContext.claimRetry()) return false;
      after(TRY_AGAIN_MS, () => this.send());
      return true;
    }
    const found = this.retryContext.redirects.followRedirect(error, {
      request: this.request,
      link: this.link,
    });
    if (found === undefined) return false;
    // Only a script redirects to its own node, and the script must not run twice.
    if (found.shard === this.link.destination && isScript(this.request)) return false;
    whenReady(found, () => {
      this.link = this.retryContext.linkTo(found.shard);
      if (found.isAsking) this.link.send(ignoreReply, ASKING);
      this.send();
    });
    return true;
  }
}
