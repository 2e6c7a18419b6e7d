// The Pub/Sub commands on a pinned database.
import { topicsOf } from "../connection/subscriptions.ts";
import { askAllNodes, type NodeAnswers, PUBSUB_QUERIES, replyLater } from "../sharded/merged-commands.ts";
import type { PublishRequest } from "../upstream/pubsub/hub.ts";
import { TOPIC_KINDS, type TopicKind, VERBS } from "../upstream/pubsub/subscriber-link.ts";
import { PLAIN_COMMANDS } from "./request.ts";
import type { PinnedRoute, PinnedSession, Planner } from "./session.ts";

type Handler = NonNullable<PinnedRoute["handle"]>;

const subscribe =
  (kind: TopicKind): Handler =>
  (session, args) => {
    session.owner.checkSocketLimit();
    session.subscriptions.subscribe(kind, topicsOf(args));
    session.startChecks();
  };

const unsubscribe =
  (kind: TopicKind): Handler =>
  ({ sharded, subscriptions }, args) =>
    (subscriptions.isActive ? subscriptions : sharded.subscriber).unsubscribe(kind, topicsOf(args));

const planPublish =
  (kind: PublishRequest["kind"]): Planner =>
  ({ database, owner, pool }, args) => {
    const request = { kind, channel: args.latin1(1), partition: database.slot };
    return {
      access: "message",
      publishes: true,
      after: database.subscribing,
      adapt: () => ({
        rewrite: pool.recipients.recountOf(request, database.set, owner.node, database.index),
      }),
    };
  };

/** Channels belong to no database, so the other nodes count too, if they reply. */
async function askNodes({ client, database, sharded }: PinnedSession): Promise<NodeAnswers> {
  const request = client.request();
  // During a handover, no node has the client's subscriptions.
  for (;;) {
    for (let poll = database.pollHandover(); poll !== undefined; poll = database.pollHandover()) await poll;
    const { handoverCount } = database;
    const answers = await askAllNodes(sharded.router, request, database.listedOwner);
    if (database.handoverCount === handoverCount) return answers;
  }
}

export const PUBSUB_ROUTES: readonly (readonly [string, PinnedRoute])[] = [
  ["publish", { plan: planPublish("channel") }],
  ["spublish", { plan: planPublish("shard") }],
  ...TOPIC_KINDS.flatMap((kind): [string, PinnedRoute][] => [
    [VERBS[kind][0], { handle: subscribe(kind), isBarrier: true }],
    [VERBS[kind][1], { handle: unsubscribe(kind), isBarrier: true }],
  ]),
  ...[...PUBSUB_QUERIES].map(([name, merge]): [string, PinnedRoute] => [
    name,
    {
      plan: PLAIN_COMMANDS.read,
      handle: (session, args) =>
        replyLater(session.client, askNodes(session), merge(session.sharded.router, args)),
      isBarrier: true,
      isLocal: true,
    },
  ]),
];
