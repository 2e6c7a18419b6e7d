// Handlers for the connection commands AUTH, HELLO, SELECT, RESET, PING, ECHO and QUIT.
import { LEVEL_FIELD, PROTOCOL_LEVEL } from "../../base/protocol-level.ts";
import type { Args } from "../../engine/args.ts";
import {
  DATABASE_OUT_OF_RANGE,
  HELLO_NO_AUTH,
  NO_SUCH_PROTOCOL,
  PROTOCOL_NOT_INTEGER,
  ReplyError,
  SELECT_IN_CLUSTER,
  SYNTAX,
  wrongArgumentCount,
} from "../../resp/errors.ts";
import { REDIS_VERSION } from "../../resp/redis-version.ts";
import type { Reply } from "../../resp/reply.ts";
import { SHARDING_FIELD, shardingIn } from "../../resp/sharded-connection.ts";
import { isToolName } from "../../resp/tool-name.ts";
import { intAt, redactAfter } from "../arguments.ts";
import { parseClientName } from "./clients.ts";
import type { Context } from "../context.ts";
import { BUILT_IN_MODULES, writeModules } from "../server/built-in-modules.ts";

const RESET_OF_REPLICA = new ReplyError("ERR can only reset normal client connections");

export function ping({ client }: Context, args: Args, reply: Reply): void {
  if (args.count > 2) throw wrongArgumentCount("ping");
  if (client.subscriptions !== undefined && client.protocol === 2) {
    // A subscribed RESP2 client expects only Pub/Sub messages, so the reply has the same shape.
    reply.array(2);
    reply.bulk("pong");
    return reply.bulk(args.count === 2 ? args.at(1) : "");
  }
  if (args.count === 2) reply.bulk(args.at(1));
  else reply.simple("PONG");
}

export function echo(ctx: Context, args: Args, reply: Reply): void {
  // A master before Redis 7 may propagate a whole script, whose ECHO is a client's.
  if (!ctx.client.isInScript) ctx.client.onControlRecord?.(args.latin1(1));
  reply.bulk(args.at(1));
}

export function quit(ctx: Context, _args: Args, reply: Reply): void {
  reply.ok();
  ctx.client.finish();
}

export function auth(ctx: Context, args: Args, reply: Reply): void {
  for (let i = 1; i < args.count; i++) ctx.redact(i);
  if (args.count > 3) throw SYNTAX;
  const { acl } = ctx.server;
  acl.authenticate(ctx.client, args.count === 3 ? args.latin1(1) : undefined, args.view(args.count - 1));
  reply.ok();
}

export function hello(ctx: Context, args: Args, reply: Reply): void {
  const { client } = ctx;
  redactAfter(ctx, args, "AUTH", 2);
  const version = args.count > 1 ? args.integer(1) : BigInt(client.protocol);
  if (version === undefined) throw PROTOCOL_NOT_INTEGER;
  if (version !== 2n && version !== 3n) throw NO_SUCH_PROTOCOL;
  // All options are validated before any applies. The last of each kind counts.
  let { name } = client;
  let logIn: (() => void) | undefined;
  for (let i = 2; i < args.count; i++) {
    const more = args.count - 1 - i;
    if (more >= 2 && args.is(i, "AUTH")) {
      const at = i;
      logIn = () => ctx.server.acl.authenticate(client, args.latin1(at + 1), args.view(at + 2));
      i += 2;
    } else if (more >= 1 && args.is(i, "SETNAME")) {
      name = parseClientName(args.latin1(i + 1));
      i += 1;
    } else {
      throw new ReplyError(`ERR Syntax error in HELLO option '${args.latin1(i)}'`);
    }
  }
  logIn?.();
  if (!client.authenticated) throw HELLO_NO_AUTH;
  client.name = name;
  if (isToolName(name)) client.toolName = name;
  client.sharding = shardingIn(name) ?? client.sharding;
  client.protocol = version === 3n ? 3 : 2;
  reply.protocol = client.protocol;
  writeHello(ctx, reply);
}

function writeHello({ client, server }: Context, reply: Reply): void {
  const { mode } = server.admin.config;
  const zone = server.admin.config.text("availability-zone");
  reply.map((mode === "sentinel" ? 6 : 7) + (zone === "" ? 0 : 1) + (client.sharding === undefined ? 0 : 2));
  reply.bulk("server");
  reply.bulk("redis");
  reply.bulk("version");
  reply.bulk(REDIS_VERSION);
  reply.bulk("proto");
  reply.integer(client.protocol);
  reply.bulk("id");
  reply.integer(client.id);
  reply.bulk("mode");
  reply.bulk(mode);
  if (mode !== "sentinel") {
    reply.bulk("role");
    reply.bulk(server.admin.isReplica ? "replica" : "master");
  }
  reply.bulk("modules");
  writeModules(mode === "sentinel" ? [] : BUILT_IN_MODULES, reply);
  if (client.sharding !== undefined) {
    reply.bulk(SHARDING_FIELD);
    reply.bulk(client.sharding);
    reply.bulk(LEVEL_FIELD);
    reply.integer(PROTOCOL_LEVEL);
  }
  if (zone === "") return;
  reply.bulk("availability_zone");
  reply.bulk(zone);
}

/** RESET: restores the connection's initial state. */
export function reset(ctx: Context, _args: Args, reply: Reply): void {
  const { client } = ctx;
  // A replica would otherwise pass for the default user, whose password it may lack.
  if (client.kind === "replica") throw RESET_OF_REPLICA;
  client.name = "";
  client.toolName = "";
  client.sharding = undefined;
  client.database = 0;
  client.readsReplica = false;
  client.fillsSlots = false;
  ctx.server.bindings.unbind(client);
  client.asking = false;
  if (client.replyMode !== "skipping") client.replyMode = "on"; // after CLIENT REPLY SKIP, this reply stays suppressed
  client.isNoEvict = false;
  client.isNoTouch = false;
  client.isMonitor = false;
  ctx.server.tracking.stop(client);
  ctx.server.transactions.discard(client);
  ctx.server.pubsub.unsubscribeAll(client);
  client.resetUser();
  client.protocol = 2;
  reply.protocol = 2;
  reply.simple("RESET");
}

export function select(ctx: Context, args: Args, reply: Reply): void {
  const index = intAt(args, 1);
  useDatabase(index, ctx.server.databaseScope, ctx.keys);
  ctx.client.database = index;
  reply.ok();
}

/** Records that a client selects a database. Throws a ReplyError if the node lacks it. */
export function useDatabase(
  index: number,
  scope: Context["server"]["databaseScope"],
  keys: Context["keys"],
): void {
  if (!scope.hasAll && !keys.pinned.isOn && index !== 0) throw SELECT_IN_CLUSTER;
  if (index < 0 || index >= scope.count) throw DATABASE_OUT_OF_RANGE;
  if (index !== 0) scope.hasUsedOthers = true;
}
