// Implements CONFIG GET and PUBSUB, whose replies describe all shards as one server.
import type { Args } from "../../engine/args.ts";
import { reasonOf } from "../../io/reason.ts";
import { pollUntil } from "../../io/time/polling.ts";
import { ReplyError } from "../../resp/errors.ts";
import { fieldsOf, type ReplyValue } from "../../resp/reply-reader.ts";
import type { Reply } from "../../resp/reply.ts";
import type { ProxyClient } from "../connection/client.ts";
import { ownerOfDatabase } from "../upstream/merged/master-infos.ts";
import { currentMasters, failureOf, query, queryTimeoutOf } from "../upstream/merged/queries.ts";
import { readMergedSettings } from "../upstream/merged/settings.ts";
import type { TopicKind } from "../upstream/pubsub/subscriber-link.ts";
import { deliverReply } from "../upstream/reply-collector.ts";
import type { ProxyShard } from "../upstream/shard.ts";

const FEED_WAIT = { intervalMs: 1, timeoutMs: 1000 };

/** Replies once `result` has settled, and suspends the client's input until then. */
export function replyLater<T>(
  client: ProxyClient,
  result: Promise<T>,
  write: (reply: Reply, value: T) => void,
): void {
  const pendingReply = client.reserveDedicatedReply();
  void result.then(
    (value) =>
      deliverReply(
        pendingReply,
        client.pool.encodeReply(client.profile.protocol, (reply) => write(reply, value)),
      ),
    (error: unknown) =>
      pendingReply.fail(error instanceof ReplyError ? error : new ReplyError(`ERR ${reasonOf(error)}`)),
  );
}

function configGet(client: ProxyClient): void {
  const { shardSet, profile } = client;
  const settings = readMergedSettings(shardSet, client.request(), () =>
    ownerOfDatabase(shardSet, profile.database),
  );
  replyLater(client, settings, (reply, pairs) => {
    reply.map(pairs.length);
    for (const text of pairs.flat()) reply.bulkLatin1(text);
  });
}

/** Subscribers connect to any node of a cluster, including its replicas. An unreachable node has none. */
async function askAllNodes(client: ProxyClient): Promise<readonly (readonly [ProxyShard, ReplyValue])[]> {
  const { shardSet: set, pool, profile } = client;
  const request = client.request();
  // A client's UNSUBSCRIBE is confirmed before the nodes have received the proxy's.
  const checks = [...pool.hubs].flatMap((hub) => hub.feeds.map((feed) => feed.createCatchUpCheck()));
  await pollUntil(() => checks.every((hasCaughtUp) => hasCaughtUp()), FEED_WAIT);
  const masters = await currentMasters(set);
  const nodes = client.isDisconnected
    ? []
    : [...new Set([...masters, ...(set.redirects?.servingNodes ?? [])])];
  const replies = await Promise.all(
    nodes.map((node) => query(node, request, queryTimeoutOf(set), profile.login && profile)),
  );
  const isUnreachable = (reply: ReplyValue | undefined): boolean =>
    reply instanceof ReplyError && reply.message.startsWith("ERR shard ");
  return nodes.flatMap((node, i) => {
    const reply = replies[i];
    if (isUnreachable(reply) && !replies.every(isUnreachable)) return [];
    if (reply === undefined || reply instanceof ReplyError) throw failureOf(node, reply);
    return [[node, reply] as const];
  });
}

function channels(client: ProxyClient): void {
  replyLater(client, askAllNodes(client), (reply, answers) => {
    const names = new Set(answers.flatMap(([, listed]) => listed).map(String));
    reply.array(names.size);
    for (const name of names) reply.bulkLatin1(name);
  });
}

const sum = (counts: readonly number[]): number => counts.reduce((a, b) => a + b, 0);

/** A node counts a hub once, however many clients the hub has. */
const subscriberCounts =
  (kind: TopicKind) =>
  (client: ProxyClient, args: Args): void => {
    const names = Array.from({ length: args.count - 2 }, (_, i) => args.latin1(i + 2));
    replyLater(client, askAllNodes(client), (reply, answers) => {
      const counts = answers.map(([node, pairs]) => [node, fieldsOf(pairs)] as const);
      reply.array(names.length * 2);
      for (const name of names) {
        const own = [...client.pool.hubs].map((hub) => hub.subscriptionOf(kind, name));
        const others = counts.map(([node, byName]) =>
          Math.max(
            0,
            (Number(byName.get(name)) || 0) - own.filter(({ nodes }) => nodes.includes(node)).length,
          ),
        );
        // With independent shards, another proxy subscribes on each of them.
        const otherCount = client.shardSet.redirects === undefined ? Math.max(0, ...others) : sum(others);
        reply.bulkLatin1(name);
        reply.integer(otherCount + sum(own.map(({ clientCount }) => clientCount)));
      }
    });
  };

/** NUMPAT counts distinct patterns, and every proxy subscribes to its patterns on every master. */
function patternCount(client: ProxyClient): void {
  replyLater(client, askAllNodes(client), (reply, answers) =>
    reply.integer(Math.max(0, ...answers.map(([, count]) => Number(count) || 0))),
  );
}

export const MERGED_COMMANDS: Readonly<Record<string, (client: ProxyClient, args: Args) => void>> = {
  "config|get": configGet,
  "pubsub|channels": channels,
  "pubsub|shardchannels": channels,
  "pubsub|numsub": subscriberCounts("channel"),
  "pubsub|shardnumsub": subscriberCounts("shard"),
  "pubsub|numpat": patternCount,
};
