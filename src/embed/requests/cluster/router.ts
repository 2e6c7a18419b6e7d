// Adapts the pool's router to `command()`, which waits while a slot is changing its owner.
import { after } from "../../../io/clock.ts";
import { InnerRouter } from "../../../proxy/inner/client.ts";
import type { ShardLink } from "../../../proxy/upstream/link.ts";
import { deliverReply, ReplyCollector, type ReplyReceiver } from "../../../proxy/upstream/reply-collector.ts";
import { isTransient, type LocalShards, MAX_ATTEMPTS, RETRY_MS } from "./shards.ts";

export class PatientRouter extends InnerRouter {
  /** `sendOn` retries for longer. */
  override createRetryGuard(): () => boolean {
    return () => false;
  }

  override sendOn(
    links: readonly ShardLink[],
    index: number,
    receiver: ReplyReceiver,
    bytes: Uint8Array,
    from = 0,
    to = bytes.length,
  ): void {
    const set = this.set as LocalShards;
    if (links === this.links.all) return super.sendOn(links, index, receiver, bytes, from, to);
    const request = set.latestRequest!;
    const copy = bytes.slice(from, to);
    const send = (writes: readonly ShardLink[], attempt: number): void => {
      const onReply = (reply: Uint8Array, failure?: Error): void => {
        if (failure !== undefined || attempt === MAX_ATTEMPTS || !isTransient(reply))
          return deliverReply(receiver, reply);
        request.listener.onRetry();
        after(RETRY_MS, () => {
          set.update();
          send(set.linksOf(this.profile).writes, attempt + 1);
        });
      };
      super.sendOn(writes, index, new ReplyCollector(onReply), copy);
    };
    send(links, 1);
  }
}
