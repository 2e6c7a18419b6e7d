// Handlers for the replication commands: REPLCONF, PSYNC, SYNC, REPLICAOF, FAILOVER, ROLE and the WAIT commands.
// They parse the arguments and delegate to the server's `Replication` interface.
import { hasAddressCharacters } from "../../cluster/packet-validation.ts";
import type { Args } from "../../engine/args.ts";
import { MAX_HOLD_LEASE_MS } from "../../replication/psync.ts";
import {
  CLIENT_IS_REPLICA,
  FAILOVER_IN_CLUSTER,
  FAILOVER_TIMEOUT,
  INVALID_MASTER_PORT,
  NOT_ADDRESS,
  NOT_INTEGER,
  NOT_POSITIVE,
  outOfRange,
  REPLICAOF_IN_CLUSTER,
  REPLICAOF_IN_FAILOVER,
  ReplyError,
  SYNTAX,
  WAIT_ON_REPLICA,
  WAITAOF_ON_REPLICA,
} from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import { hasLevel, LEVEL_CAPABILITY } from "../../replication/peer-level.ts";
import { requestDenied } from "../acl/denials.ts";
import { integerAt, roundedIntegerAt, timeoutAt } from "../arguments.ts";
import { clusterModeError } from "../cluster-mode.ts";
import type { Context } from "../context.ts";
import type { FailoverRequest, ReplicaSetting } from "../replication.ts";
import { allowsRow } from "../permissions.ts";
import { serveSearch, wordsOf } from "../search/handlers.ts";

/** Size of Redis's host name buffer, including the terminating NUL. */
const ADDRESS_LIMIT = 256;

const HOLD_NOT_ALLOWED = new ReplyError(
  "ERR REPLCONF WRITE-HOLD is not allowed in a transaction or on a replication link",
);
const HOLD_NEEDS_PSYNC = new ReplyError("ERR REPLCONF WRITE-HOLD needs PSYNC, which is renamed or disabled");

const LARGEST_PORT = 65535;
const VERSION = /^(\d{1,3})\.\d{1,3}\.\d{1,3}$/;

export function replconf(ctx: Context, args: Args, reply: Reply): void {
  if (args.count > 3 && args.is(1, "SEARCH")) return serveSearch(ctx, args, reply);
  if (args.count > 3 && args.is(1, "SERIES"))
    return ctx.server.series.serve(ctx.client, wordsOf(args, "REPLCONF", 1).slice(1), reply);
  if (args.count > 3 && args.is(1, "SETTINGS") && ctx.server.serveSettings !== undefined) {
    for (let i = 4; i < args.count; i++) ctx.redact(i);
    return ctx.server.serveSettings(ctx.client, wordsOf(args, "REPLCONF", 1).slice(1), reply);
  }
  if (args.count % 2 === 0) throw SYNTAX;
  const { replication } = ctx.server;
  if (args.count === 3 && args.is(1, "WRITE-HOLD")) return holdWrites(ctx, numberAt(args, 2), reply);
  if (args.count === 3 && args.is(1, "CHALLENGE"))
    return reply.simple(replication.master.challenge(ctx.client));
  if (args.count === 3 && args.is(1, "PROOF"))
    return replication.master.handleProof(ctx.client, args.latin1(2));
  let asksForLevel = false;
  for (let i = 1; i < args.count; i += 2) {
    if (args.is(i, "ACK")) {
      const offset = args.number(i + 1);
      const syncedOffset = i + 3 < args.count && args.is(i + 2, "FACK") ? args.number(i + 3) : undefined;
      const importWork = args.is(args.count - 2, "INDEXING") ? args.number(args.count - 1) : undefined;
      const isStopping = args.is(
        Math.min(i + (syncedOffset === undefined ? 2 : 4), args.count - 1),
        "STOPPING",
      );
      if (offset !== undefined)
        replication.master.handleAck(ctx.client, offset, syncedOffset, importWork, isStopping);
      return; // REPLCONF ACK has no reply
    }
    if (args.is(i, "GETACK")) return replication.replica.handleGetAck(ctx.client);
    const setting = settingAt(args, i);
    asksForLevel ||= setting.type === "capability" && hasLevel(setting.name);
    replication.master.applySetting(ctx.client, setting);
  }
  if (asksForLevel) reply.simple(`OK ${LEVEL_CAPABILITY}`);
  else reply.ok();
}

/** A lease of 0 releases the client's hold. Only a user who may take the snapshot may hold writes for it. */
function holdWrites({ client, server }: Context, leaseMs: number, reply: Reply): void {
  if (leaseMs < 0 || leaseMs > MAX_HOLD_LEASE_MS) throw outOfRange(0, MAX_HOLD_LEASE_MS);
  const row = server.table.named("psync");
  if (row?.fullName !== "psync") throw HOLD_NEEDS_PSYNC;
  if (!client.user.rules.selectors.some((selector) => allowsRow(selector, row)))
    throw requestDenied({ reason: "command", index: 0 }, row, client.user.name);
  if (client.cannotBlock || client.kind !== "normal") throw HOLD_NOT_ALLOWED;
  if (leaseMs > 0) return reply.bulk(server.replication.writeHold.begin(client, leaseMs));
  server.replication.writeHold.release(client);
  reply.ok();
}

function settingAt(args: Args, index: number): ReplicaSetting {
  const value = index + 1;
  if (args.is(index, "LISTENING-PORT")) {
    const port = numberAt(args, value);
    if (port < 0 || port > LARGEST_PORT) throw outOfRange(0, LARGEST_PORT);
    return { type: "port", port };
  }
  if (args.is(index, "IP-ADDRESS")) {
    const length = args.length(value);
    const address = args.latin1(value);
    // INFO prints the address in a comma-separated line, so restrict its characters.
    if (!hasAddressCharacters(address)) throw NOT_ADDRESS;
    if (length < ADDRESS_LIMIT) return { type: "address", address };
    throw new ReplyError(`ERR REPLCONF ip-address provided by replica instance is too long: ${length} bytes`);
  }
  if (args.is(index, "CAPA")) return { type: "capability", name: args.text(value).toLowerCase() };
  if (args.is(index, "RDB-ONLY")) {
    const on = numberAt(args, value);
    if (on !== 0 && on !== 1) throw outOfRange(0, 1);
    return { type: "rdbOnly", on: on === 1 };
  }
  if (args.is(index, "RDB-FILTER-ONLY")) {
    const wanted = args
      .latin1(value)
      .split(" ")
      .filter((word) => word !== "");
    const unknown = wanted.find((word) => word.toLowerCase() !== "functions");
    if (unknown !== undefined) throw new ReplyError(`ERR Unsupported rdb-filter-only option: ${unknown}`);
    return { type: "withoutKeys", on: true };
  }
  const major = args.is(index, "VERSION") ? VERSION.exec(args.latin1(value))?.[1] : undefined;
  if (major !== undefined) return { type: "version", major: Number(major) };
  throw new ReplyError(`ERR Unrecognized REPLCONF option: ${args.latin1(index)}`);
}

/** Parses an argument as an integer that a double represents exactly. */
function numberAt(args: Args, index: number): number {
  const value = args.number(index);
  if (value === undefined) throw NOT_INTEGER;
  return value;
}

export function psync(ctx: Context, args: Args, reply: Reply): void {
  const { replication } = ctx.server;
  if (replication.master.isReplica(ctx.client)) return;
  if (args.count > 3 && args.is(3, "FAILOVER")) {
    if (ctx.server.clusterEnabled) throw FAILOVER_IN_CLUSTER;
    refuseFixedRole(ctx);
    replication.failover.takeOver(args.latin1(1));
  }
  checkCanSync(ctx);
  const offset = args.integer(2);
  if (offset === undefined) throw NOT_INTEGER;
  replication.master.attach(ctx.client, { replId: args.latin1(1), offset: Number(offset) }, reply);
}

export function sync(ctx: Context, _args: Args, reply: Reply): void {
  const { replication } = ctx.server;
  if (replication.master.isReplica(ctx.client)) return;
  checkCanSync(ctx);
  replication.master.attach(ctx.client, undefined, reply);
}

function checkCanSync(ctx: Context): void {
  const refusal = ctx.server.replication.refusal(ctx.client);
  if (refusal !== undefined) throw new ReplyError(refusal);
}

export function replicaof(ctx: Context, args: Args, reply: Reply): void {
  if (ctx.server.clusterEnabled) throw clusterModeError(ctx.server, REPLICAOF_IN_CLUSTER);
  const { replication } = ctx.server;
  if (replication.failover.isRunning) throw REPLICAOF_IN_FAILOVER;
  if (args.is(1, "NO") && args.is(2, "ONE")) {
    if (replication.role.name === "slave") replication.transitions.becomeMaster();
    return reply.ok();
  }
  refuseFixedRole(ctx);
  if (replication.master.isReplica(ctx.client)) throw CLIENT_IS_REPLICA;
  const port = args.number(2);
  if (port === undefined || port < 0 || port > LARGEST_PORT) throw INVALID_MASTER_PORT;
  if (replication.transitions.becomeReplica(args.text(1), port)) reply.ok();
  else reply.simple("OK Already connected to specified master");
}

export function failover(ctx: Context, args: Args, reply: Reply): void {
  if (ctx.server.clusterEnabled) throw FAILOVER_IN_CLUSTER;
  const { replication } = ctx.server;
  if (args.count === 2 && args.is(1, "ABORT")) replication.failover.abort();
  else replication.failover.begin(failoverRequest(args));
  reply.ok();
}

function refuseFixedRole({ server }: Context): void {
  if (server.admin.config.fixed.has("replicaof"))
    throw new ReplyError(
      `ERR ${server.admin.config.hasBucket ? "a server with a bucket" : "the server of openServer"} is always a master: use slotmesh import to copy data`,
    );
}

function failoverRequest(args: Args): FailoverRequest {
  let target: FailoverRequest["target"];
  let isForced = false;
  let timeoutMs = 0;
  for (let i = 1; i < args.count; i++) {
    if (args.is(i, "TIMEOUT") && i + 1 < args.count && timeoutMs === 0) {
      timeoutMs = Number(integerAt(args, ++i));
      if (timeoutMs <= 0) throw FAILOVER_TIMEOUT;
    } else if (args.is(i, "TO") && i + 2 < args.count && target === undefined) {
      target = { host: args.text(i + 1), port: Number(integerAt(args, i + 2)) };
      i += 2;
    } else if (args.is(i, "FORCE") && !isForced) {
      isForced = true;
    } else {
      throw SYNTAX;
    }
  }
  return { target, isForced, timeoutMs };
}

export function role(ctx: Context, _args: Args, reply: Reply): void {
  const now = ctx.server.replication.role;
  if (now.name === "slave") {
    reply.array(5);
    reply.bulk("slave");
    reply.bulk(now.host);
    reply.integer(now.port);
    reply.bulk(now.state);
    return reply.integer(now.offset);
  }
  reply.array(3);
  reply.bulk("master");
  reply.integer(now.offset);
  reply.array(now.replicas.length);
  for (const replica of now.replicas) {
    reply.array(3);
    reply.bulk(replica.ip);
    reply.bulk(String(replica.port));
    reply.bulk(String(replica.offset));
  }
}

export function wait(ctx: Context, args: Args, reply: Reply): void {
  const { replication } = ctx.server;
  if (replication.role.name === "slave") throw WAIT_ON_REPLICA;
  const count = roundedIntegerAt(args, 1); // if there are fewer replicas, WAIT times out
  replication.waiters.wait(ctx.client, count, timeoutAt(ctx, args, 2), reply);
}

export function waitaof(ctx: Context, args: Args, reply: Reply): void {
  const { replication } = ctx.server;
  const local = integerAt(args, 1);
  if (local !== 0n && local !== 1n) throw outOfRange(0, 1);
  const count = args.integer(2);
  if (count === undefined || count < 0n) throw NOT_POSITIVE;
  const timeoutMs = timeoutAt(ctx, args, 3);
  if (replication.role.name === "slave") throw WAITAOF_ON_REPLICA;
  replication.waiters.waitForAof(ctx.client, local === 1n, Number(count), timeoutMs, reply);
}

export function waitbucket(ctx: Context, args: Args, reply: Reply): void {
  const timeoutMs = timeoutAt(ctx, args, 1);
  ctx.server.replication.waiters.waitForBucket(ctx.client, timeoutMs, reply);
}
