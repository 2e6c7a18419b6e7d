// One request to a cluster. It follows redirects, and waits for a failover if the master is unreachable.
import { after } from "../../io/clock.ts";
import type { ProxyClient } from "../../proxy/connection/client.ts";
import { type ShardLink, UnreachableError } from "../../proxy/upstream/link.ts";
import { RedirectingRequest, type RetryContext } from "../../proxy/upstream/redirecting-request.ts";
import type { ReplyReceiver } from "../../proxy/upstream/reply-collector.ts";
import type { Redirects } from "../../proxy/upstream/shard-set.ts";
import type { ProxyShard } from "../../proxy/upstream/shard.ts";
import type { ReplyError } from "../../resp/errors.ts";

/** After a failover, the slot map names the old master until its next refresh. */
export const RELOCATE_INTERVAL_MS = 150;
export const MAX_RELOCATIONS = 10;

export class ClusterRequest implements ReplyReceiver, RetryContext {
  #relocations = 0;

  constructor(
    private readonly client: ProxyClient,
    private readonly slot: number,
    private readonly request: Uint8Array,
    private readonly receiver: ReplyReceiver,
  ) {}

  get redirects(): Redirects {
    return this.client.shardSet.redirects!;
  }

  send(link: ShardLink): void {
    new RedirectingRequest(this.request, this, this, link).send();
  }

  #sendAgain(): void {
    const { isDisconnected, shardSet } = this.client;
    if (!isDisconnected) this.send(this.linkTo(shardSet.shardAt(this.slot)));
  }

  linkTo(shard: ProxyShard): ShardLink {
    return shard.link(this.client.profile, this.client.id);
  }

  claimRetry(): boolean {
    return !this.client.isDisconnected;
  }

  take(bytes: Uint8Array, from: number, to: number, isLast: boolean): void {
    this.receiver.take(bytes, from, to, isLast);
  }

  fail(error: ReplyError): void {
    if (!(error instanceof UnreachableError) || ++this.#relocations > MAX_RELOCATIONS)
      this.receiver.fail(error);
    else after(RELOCATE_INTERVAL_MS, () => this.#sendAgain());
  }
}
