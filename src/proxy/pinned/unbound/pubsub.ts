// On an owner that does not bind connections, subscriptions and shard channels work as on database 0.
import type { TopicKind } from "../../upstream/pubsub/subscriber-link.ts";
import type { PinnedRoute } from "../session.ts";

type Handler = NonNullable<PinnedRoute["handle"]>;

/** Returns a handler that calls `handle` if the owner binds connections. */
export const ifBound =
  (kind: TopicKind, handle: Handler): Handler =>
  (session, args, row) => {
    const { client, owner, queue, sharded, subscriptions } = session;
    if (queue.isEmpty) owner.locate();
    if (owner.isBound !== true && client.replies.pendingCount > 0) return client.loop.drain();
    // Such an owner would redirect a shard channel. Other subscriptions work there until the database moves.
    if (kind === "shard" && owner.isBound === undefined && !session.catchUp()) return;
    if (subscriptions.isActive || owner.isBound !== false) return handle(session, args, row);
    sharded.handle(row);
    client.loop.awaitLatestReply();
  };
