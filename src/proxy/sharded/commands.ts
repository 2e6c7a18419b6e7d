// The commands on a sharded database that are not routed by their keys.
import type { Row } from "../../commands/table.ts";
import { encodeRequest } from "../../resp/encode.ts";
import { ACL_NOT_SUPPORTED } from "../connection/access/authentication.ts";
import { CONNECTION_COMMANDS, QUEUED_FOR_SHARD } from "../connection/commands.ts";
import { SUBSCRIPTION_COMMANDS, topicsOf } from "../connection/subscriptions.ts";
import { cannotQueue } from "../connection/transaction.ts";
import type { RoutedCommands } from "../routing/commands.ts";
import type { Merge } from "../routing/merge.ts";
import { wordsOf } from "../routing/request-table.ts";
import type { PublishRequest } from "../upstream/pubsub/hub.ts";
import { TOPIC_KINDS, VERBS } from "../upstream/pubsub/subscriber-link.ts";
import { rewriting } from "../upstream/rewriting.ts";
import { sendToAllShards } from "./fan-out.ts";
import { info } from "./info.ts";
import { askAllNodes, configGet, PUBSUB_QUERIES, replyLater } from "./merged-commands.ts";
import { needsChecks } from "./partial-answers.ts";
import { randomKey } from "./random-key.ts";
import { scan } from "./scanning.ts";
import { select } from "./selecting.ts";
import type { ShardedCommands, ShardedHandler } from "./session.ts";

const outsideTransaction =
  (handle: ShardedHandler): ShardedHandler =>
  (session, args, row) => {
    if (session.client.transaction !== undefined) throw cannotQueue(row);
    handle(session, args, row);
  };

/** Inside MULTI, queues the command for the transaction's shard instead. */
const queued =
  (handle: ShardedHandler): ShardedHandler =>
  (session, args, row) =>
    session.client.transaction === undefined ? handle(session, args, row) : session.client.queue(row);

export const forwardToFirstShard = queued(({ client, router }) =>
  router.forward(0, client.replies.reserve()),
);

/**
 * For script commands: a script's keys may be on any shard. This is cheap, so it does not require `fan_out`.
 * An unreachable shard is skipped, and gets the script before its first use.
 */
const onAllShards = (merge: Merge): ShardedHandler =>
  outsideTransaction(({ router }, _args, row) => sendToAllShards(router, row, merge, true));

const loadScript: ShardedHandler = (session, args, row) => {
  const { commands, partialAnswers } = session.router.pool;
  partialAnswers.inspect(args.latin1(2), commands.table);
  onAllShards("any")(session, args, row);
};

/** Reports a script as missing if the proxy would reply NOSCRIPT for it: libraries load only the missing ones. */
const findScripts = outsideTransaction(({ router }, args, row) => {
  const { pool, set } = router;
  const isHidden = (at: number): boolean =>
    pool.partialAnswers.needsSource(args.latin1(at).toLowerCase()) &&
    needsChecks(set) &&
    set.shards.some((shard) => !router.sharedLinkTo(shard).checksScripts);
  const words = wordsOf(args).map((word, at) => (at >= 2 && isHidden(at) ? "" : word));
  sendToAllShards(router, row, "every", true, encodeRequest(words));
});

/** Ignores `read_from`. A cursor starts again on each other node, so a scan that alternates would never end. */
const scanMembers: ShardedHandler = ({ client, router, transaction }, _args, row) =>
  client.transaction === undefined
    ? router.forward(router.partitionOfArg(1), client.replies.reserve())
    : transaction.add(row);

/** Routes by channel name. */
const publish =
  (kind: PublishRequest["kind"]): ShardedHandler =>
  ({ client, router, transaction }, args, row) => {
    const partition = router.partitionOfArg(1);
    const request = { kind, channel: args.latin1(1), partition };
    if (client.transaction !== undefined) return transaction.addPublish(row, request);
    router.forward(partition, rewriting(client.replies.reserve(), router.recountOf(request, partition)));
  };

const HANDLERS: ReadonlyMap<string, ShardedHandler> = new Map<string, ShardedHandler>([
  ...Object.entries({ select, scan, info, randomkey: randomKey, "config|get": configGet }).map(
    ([name, handle]) => [name, outsideTransaction(({ router }, args) => handle(router, args))] as const,
  ),
  ...[...PUBSUB_QUERIES].map(
    ([name, merge]) =>
      [
        name,
        outsideTransaction(({ client, router }, args) =>
          replyLater(client, askAllNodes(router, client.request()), merge(router, args)),
        ),
      ] as const,
  ),
  ...TOPIC_KINDS.flatMap((kind): [string, ShardedHandler][] => [
    [
      VERBS[kind][0],
      outsideTransaction(({ subscriber }, args) => subscriber.subscribe(kind, topicsOf(args))),
    ],
    [
      VERBS[kind][1],
      outsideTransaction(({ subscriber }, args) => subscriber.unsubscribe(kind, topicsOf(args))),
    ],
  ]),
  ...["hscan", "sscan", "zscan"].map((name) => [name, scanMembers] as const),
  ["publish", publish("channel")],
  ["spublish", publish("shard")],
  ["script|load", loadScript],
  ["script|exists", findScripts],
  ["script|show", onAllShards("first success")],
  ["watch", ({ transaction }, _args, row) => transaction.watch(row)],
]);

/** All shards give the same reply to these commands. */
export const SAME_ON_ALL_SHARDS = /^(time|command|command\|.*|.*\|help)$/;

/** Commands that wait for all earlier replies: they change connection state or use a dedicated connection. */
const BARRIERS: ReadonlySet<string> = new Set([
  "info",
  "hello",
  "select",
  "reset",
  "watch",
  "exec",
  ...SUBSCRIPTION_COMMANDS,
]);

function handlerOf({ fullName, command }: Row): ShardedHandler | undefined {
  const local = CONNECTION_COMMANDS.get(fullName);
  if (local !== undefined) {
    const handle: ShardedHandler = ({ client }, args) => local(client, args);
    if (command.duringMulti !== undefined) return handle;
    return QUEUED_FOR_SHARD.has(fullName) ? queued(handle) : outsideTransaction(handle);
  }
  if (fullName.startsWith("acl|")) return ({ client }) => client.reject(ACL_NOT_SUPPORTED);
  return SAME_ON_ALL_SHARDS.test(fullName) ? forwardToFirstShard : HANDLERS.get(fullName);
}

export function shardedCommandsOf({ table, routes }: RoutedCommands): ShardedCommands {
  // A search must see the earlier writes to every shard.
  const isBarrier = Uint8Array.from(table.rows, ({ id, fullName, command }) =>
    BARRIERS.has(fullName) || command.flags.includes("blocking") || routes.of[id]!.type === "anyNode" ? 1 : 0,
  );
  return { handlers: table.rows.map(handlerOf), isBarrier };
}
