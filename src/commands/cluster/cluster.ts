// Handlers for the CLUSTER subcommands that change cluster state, and for ASKING, READONLY and READWRITE. The
// subcommands are parsed by cluster/requests/request.ts and executed by the cluster state machine. Read-only
// subcommands are in info.ts.
import { isForeign } from "../../cluster/node.ts";
import { UNFILLED } from "../../cluster/slot-table.ts";
import { isRefusal, parseRequest } from "../../cluster/requests/request.ts";
import type { Args } from "../../engine/args.ts";
import { VECTOR_SET_TYPE } from "../../rdb/module-types.ts";
import { NOT_IN_STREAM, ReplyError } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import { textsFrom } from "../arguments.ts";
import { clusterOf } from "./info.ts";
import type { ClusterApi, Context } from "../context.ts";

/** Matches a host name. It must contain a letter: anything else is treated as an IP address. */
const HOST_NAME = /^(?=.*[a-z])[a-z0-9._-]{1,255}$/i;

const VECTOR_UPDATES_LOST = new ReplyError(
  "ERR This replica may lack updates of vector sets, because Redis does not replicate a VADD of an existing element. " +
    "Copy the data with 'slotmesh import --follow --method scan'. If no client sends such updates, pause the master's " +
    "writes with CLIENT PAUSE, and use CLUSTER FAILOVER FORCE",
);

/** Handles any CLUSTER subcommand that changes cluster state. */
export function changeCluster(ctx: Context, args: Args, reply: Reply): void {
  execute(clusterOf(ctx), args.latin1(1), textsFrom(args, 2), reply);
}

/**
 * CLUSTER MEET. Unlike Redis, it also accepts a host name. An argument that is neither an IP address nor
 * a resolvable name gets Redis's error.
 */
export function meet(ctx: Context, args: Args, reply: Reply): void {
  const cluster = clusterOf(ctx);
  const [host = "", ...ports] = textsFrom(args, 2);
  if (!HOST_NAME.test(host) || ctx.client.cannotBlock) return changeCluster(ctx, args, reply);
  ctx.server.admin.resolveHost(ctx.client, host, (later, ip = host) =>
    execute(cluster, "meet", [ip, ...ports], later),
  );
}

/**
 * CLUSTER SETSLOT. A Valkey master propagates the command. A slotmesh replica only notes whether the slot is split:
 * the replica learns imports from RESTORE, and slot owners from the cluster bus.
 */
export function setSlot(ctx: Context, args: Args, reply: Reply): void {
  if (ctx.client.kind !== "master") {
    changeCluster(ctx, args, reply);
    return ctx.server.replication.waiters.delayReply(ctx.client); // the next step relies on this one, also after a failover
  }
  const { cluster } = ctx.server;
  const request = parseRequest("setslot", textsFrom(args, 2));
  reply.ok();
  if (cluster === undefined || request === undefined || !("to" in request && "slot" in request)) return;
  const { masterId } = cluster.state.myself;
  if (request.to === "migrating" || request.to === "importing")
    cluster.splitSlots.set(request.slot, request.to);
  else if (request.to === "stable" || request.node === masterId)
    cluster.splitSlots.set(request.slot, "settled");
}

/**
 * CLUSTER FAILOVER. A Valkey master that shuts down propagates `FORCE REPLICAID id` to all of its replicas. It
 * always names a Valkey replica, so a slotmesh replica ignores the request.
 */
export function failover(ctx: Context, args: Args, reply: Reply): void {
  if (args.count === 2 && mayLackVectorUpdates(ctx)) throw VECTOR_UPDATES_LOST;
  if (ctx.client.kind !== "master") return changeCluster(ctx, args, reply);
  if (!args.is(3, "REPLICAID")) throw NOT_IN_STREAM;
  reply.ok();
}

function mayLackVectorUpdates(ctx: Context): boolean {
  const { state } = clusterOf(ctx);
  const master = state.masterOf(state.myself);
  // Redis 8 looks like Redis 7.0 in its first heartbeats. No other foreign dialect has vector sets.
  const isReplicaOfRedis = master !== undefined && isForeign(master) && master.dialect !== "slotmesh";
  return isReplicaOfRedis && ctx.rdb.kindCounts(VECTOR_SET_TYPE.name).existing > 0;
}

/** CLUSTER RECOVER. `FILL` changes only the connection, and only while the node has unfilled slots. */
export function recover(ctx: Context, args: Args, reply: Reply): void {
  if (args.count !== 3 || !args.is(2, "FILL")) return changeCluster(ctx, args, reply);
  ctx.client.fillsSlots = [...clusterOf(ctx).state.slots.migrating.values()].includes(UNFILLED);
  reply.ok();
}

function execute(cluster: ClusterApi, subcommand: string, words: readonly string[], reply: Reply): void {
  const request = parseRequest(subcommand, words);
  if (request === undefined) throw new Error(`CLUSTER ${subcommand} has no request parser`);
  const answer = isRefusal(request) ? request : cluster.ask(request);
  if ("error" in answer) throw new ReplyError(answer.error);
  reply.simple(answer.status);
}

export function asking(ctx: Context, _args: Args, reply: Reply): void {
  clusterOf(ctx);
  ctx.client.asking = true;
  reply.ok();
}

export function readOnly(ctx: Context, _args: Args, reply: Reply): void {
  if (!ctx.client.followsRedirects) clusterOf(ctx);
  ctx.client.readsReplica = true;
  reply.ok();
}

export function readWrite(ctx: Context, _args: Args, reply: Reply): void {
  if (!ctx.client.followsRedirects) clusterOf(ctx);
  ctx.client.readsReplica = false;
  reply.ok();
}
