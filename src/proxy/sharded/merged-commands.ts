// Implements CONFIG GET and PUBSUB, whose replies describe all shards as one server.
import type { Args } from "../../engine/args.ts";
import { reasonOf } from "../../io/reason.ts";
import { pollUntil } from "../../io/time/polling.ts";
import { ReplyError } from "../../resp/errors.ts";
import { fieldsOf, type ReplyValue } from "../../resp/reply-reader.ts";
import type { Reply } from "../../resp/reply.ts";
import type { ProxyClient } from "../connection/client.ts";
import { ShardError } from "../upstream/destination.ts";
import { currentMasters, failureOf, query, queryTimeoutOf } from "../upstream/merged/queries.ts";
import { type DirectivePairs, readMergedSettings } from "../upstream/merged/settings.ts";
import type { TopicKind } from "../upstream/pubsub/subscriber-link.ts";
import { deliverReply } from "../upstream/reply-collector.ts";
import type { ProxyShard } from "../upstream/shard.ts";
import type { ShardRouter } from "./router.ts";

const FEED_WAIT = { intervalMs: 1, timeoutMs: 1000 };
const OPTIONAL_NODE_WAIT_MS = 500;

/** The replies of the nodes to a PUBSUB request. */
export type NodeAnswers = readonly (readonly [ProxyShard, ReplyValue])[];

/** Reads the current request, and returns the function that writes its reply. */
type PubSubQuery = (router: ShardRouter, args: Args) => (reply: Reply, answers: NodeAnswers) => void;

/** Replies once `result` has settled, and suspends the client's input until then. */
export function replyLater<T>(
  client: ProxyClient,
  result: Promise<T>,
  write: (reply: Reply, value: T) => void,
): void {
  const pendingReply = client.reserveAwaitedReply();
  void result.then(
    (value) =>
      deliverReply(
        pendingReply,
        client.encode((reply) => write(reply, value)),
      ),
    (error: unknown) =>
      pendingReply.fail(error instanceof ReplyError ? error : new ReplyError(`ERR ${reasonOf(error)}`)),
  );
}

export function writeDirectives(reply: Reply, pairs: DirectivePairs): void {
  reply.map(pairs.length);
  for (const text of pairs.flat()) reply.bulkLatin1(text);
}

export function configGet({ client, set }: ShardRouter): void {
  replyLater(client, readMergedSettings(set, client.request()), writeDirectives);
}

/**
 * Subscribers connect to any node of a cluster, including its replicas. An unreachable node has none.
 * @param required the only node whose failure fails the request. Default: all nodes.
 */
export async function askAllNodes(
  { client, pool, set }: ShardRouter,
  request: Uint8Array,
  required?: ProxyShard,
): Promise<NodeAnswers> {
  const { profile } = client;
  const isOptional = (node: ProxyShard): boolean => node !== (required ?? node);
  // A client's UNSUBSCRIBE is confirmed before the nodes have received the proxy's.
  const checks = [...pool.hubs].flatMap((hub) => hub.feeds.map((feed) => feed.createCatchUpCheck()));
  await pollUntil(() => checks.every((hasCaughtUp) => hasCaughtUp()), FEED_WAIT);
  const masters = await currentMasters(set);
  const nodes = client.isDisconnected
    ? []
    : [...new Set([...masters, ...(set.redirects?.servingNodes ?? [])])];
  const replies = await Promise.all(
    nodes.map((node) =>
      query(
        node,
        request,
        isOptional(node) ? OPTIONAL_NODE_WAIT_MS : queryTimeoutOf(set),
        profile.login && profile,
      ),
    ),
  );
  const isUnreachable = (reply: ReplyValue | undefined): boolean => reply instanceof ShardError;
  return nodes.flatMap((node, i) => {
    const reply = replies[i];
    if (isUnreachable(reply) && !replies.every(isUnreachable)) return [];
    if (reply !== undefined && !(reply instanceof ReplyError)) return [[node, reply] as const];
    if (isOptional(node)) return [];
    throw failureOf(node, reply);
  });
}

const channels: PubSubQuery =
  ({ client: { user } }) =>
  (reply, answers) => {
    const all = answers.flatMap(([, listed]) => listed).map(String);
    const names = new Set(all.filter((name) => user.canReceiveMessage(name)));
    reply.array(names.size);
    for (const name of names) reply.bulkLatin1(name);
  };

const sum = (counts: readonly number[]): number => counts.reduce((a, b) => a + b, 0);

/** A node counts a hub once, however many clients the hub has. */
const subscriberCounts =
  (kind: TopicKind): PubSubQuery =>
  ({ pool, set }, args) => {
    const names = Array.from({ length: args.count - 2 }, (_, i) => args.latin1(i + 2));
    return (reply, answers) => {
      const counts = answers.map(([node, pairs]) => [node, fieldsOf(pairs)] as const);
      reply.array(names.length * 2);
      for (const name of names) {
        const own = [...pool.hubs].map((hub) => hub.subscriptionOf(kind, name));
        // These clients also subscribe on the owners of their databases.
        const doubleCount = pool.notificationHub.subscriptionOf(kind, name).clientCount;
        const others = counts.map(([node, byName]) =>
          Math.max(
            0,
            (Number(byName.get(name)) || 0) - own.filter(({ nodes }) => nodes.includes(node)).length,
          ),
        );
        // With independent shards, another proxy subscribes on each of them.
        const otherCount = set.redirects === undefined ? Math.max(0, ...others) : sum(others);
        reply.bulkLatin1(name);
        reply.integer(otherCount + sum(own.map(({ clientCount }) => clientCount)) - doubleCount);
      }
    };
  };

/** NUMPAT counts distinct patterns, and every hub subscribes to its patterns on every master. */
const patternCount: PubSubQuery = () => (reply, answers) =>
  reply.integer(Math.max(0, ...answers.map(([, count]) => Number(count) || 0)));

export const PUBSUB_QUERIES: ReadonlyMap<string, PubSubQuery> = new Map([
  ["pubsub|channels", channels],
  ["pubsub|shardchannels", channels],
  ["pubsub|numsub", subscriberCounts("channel")],
  ["pubsub|shardnumsub", subscriberCounts("shard")],
  ["pubsub|numpat", patternCount],
]);
