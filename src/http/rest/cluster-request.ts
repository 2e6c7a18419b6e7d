// One request to a cluster. It follows redirects, and waits for a failover if the master is unreachable.
import { after } from "../../io/clock.ts";
import { ShardRouter } from "../../proxy/sharded/router.ts";
import { type ShardLink, UnreachableError } from "../../proxy/upstream/link.ts";
import { RedirectingRequest, type RetryContext } from "../../proxy/upstream/redirecting-request.ts";
import type { ReplyReceiver } from "../../proxy/upstream/reply-collector.ts";
import type { Redirects } from "../../proxy/upstream/shard-set.ts";
import type { ProxyShard } from "../../proxy/upstream/shard.ts";
import { StreamedRequest } from "../../proxy/upstream/streamed-request.ts";
import type { ReplyError } from "../../resp/errors.ts";

/** After a failover, the slot map names the old master until its next refresh. */
export const RELOCATE_INTERVAL_MS = 150;
export const MAX_RELOCATIONS = 10;

class ClusterRequest implements ReplyReceiver, RetryContext {
  #relocations = 0;

  constructor(
    private readonly router: ShardRouter,
    private readonly slot: number,
    private readonly request: Uint8Array,
    private readonly receiver: ReplyReceiver,
  ) {}

  get redirects(): Redirects {
    return this.router.set.redirects!;
  }

  send(link: ShardLink): void {
    new RedirectingRequest(this.request, this, this, link).send();
  }

  #sendAgain(): void {
    const { client, set } = this.router;
    if (!client.isDisconnected) this.send(this.linkTo(set.shardAt(this.slot)));
  }

  linkTo(shard: ProxyShard): ShardLink {
    return this.router.sharedLinkTo(shard);
  }

  claimRetry(): boolean {
    return !this.router.client.isDisconnected;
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

export class HttpRouter extends ShardRouter {
  /** In a cluster, the requests of one `PoolClient.run` are independent of each other, so a retry breaks no order. */
  override createRetryGuard(): () => boolean {
    return () => !this.client.isDisconnected;
  }

  override sendOn(
    links: readonly ShardLink[],
    index: number,
    receiver: ReplyReceiver,
    bytes: Uint8Array,
    from = 0,
    to = bytes.length,
  ): void {
    if (this.set.redirects === undefined || links === this.links.all)
      super.sendOn(links, index, receiver, bytes, from, to);
    else
      new ClusterRequest(
        this,
        index,
        bytes instanceof StreamedRequest ? bytes : bytes.slice(from, to),
        receiver,
      ).send(links[index]!);
  }
}
