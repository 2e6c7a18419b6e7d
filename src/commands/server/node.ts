// Handlers for server-wide commands: FLUSHALL, FLUSHDB, TIME, INFO, SHUTDOWN and LOLWUT.
import { lowerAscii } from "../../base/ascii.ts";
import { bytesOf } from "../../base/byte-text.ts";
import type { Args } from "../../engine/args.ts";
import { NO_SHUTDOWN, ReplyError, SYNTAX } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import { integerAt } from "../arguments.ts";
import type { Context } from "../context.ts";
import { drawMesh } from "./lolwut.ts";

/**
 * Validates the ASYNC or SYNC option. The option has no effect: keys are always removed at once, and their
 * memory is freed incrementally.
 */
function checkFlushMode(args: Args): void {
  const isMode = args.is(1, "ASYNC") || args.is(1, "SYNC");
  if (args.count > 2 || (args.count === 2 && !isMode)) throw SYNTAX;
}

export function flushall(ctx: Context, args: Args, reply: Reply): void {
  checkFlushMode(args);
  ctx.changed(ctx.server.databases.flush());
  reply.ok();
}

export function flushdb(ctx: Context, args: Args, reply: Reply): void {
  checkFlushMode(args);
  ctx.changed(ctx.server.databases.flush(ctx.client.database));
  reply.ok();
}

export function time({ client, server }: Context, _args: Args, reply: Reply): void {
  const nowUs = server.admin.microseconds();
  const us = client.isInScript ? (client.scriptTimeUs ??= nowUs) : nowUs;
  reply.array(2);
  reply.bulk(String(Math.floor(us / 1e6)));
  reply.bulk(String(Math.floor(us % 1e6)));
}

export function info(ctx: Context, args: Args, reply: Reply): void {
  const sections = new Set<string>();
  for (let i = 1; i < args.count; i++) sections.add(lowerAscii(args.latin1(i)));
  reply.verbatim("txt", bytesOf(ctx.server.admin.info(sections, ctx.client.user)));
}

export function shutdown(ctx: Context, args: Args, reply: Reply): void {
  let save: boolean | undefined;
  let now = false;
  let force = false;
  let safe = false;
  let failover = false;
  let abort = false;
  for (let i = 1; i < args.count; i++) {
    if (args.is(i, "NOSAVE") && save !== true) save = false;
    else if (args.is(i, "SAVE") && save !== false) save = true;
    else if (args.is(i, "NOW")) now = true;
    else if (args.is(i, "FORCE")) force = true;
    else if (args.is(i, "SAFE")) safe = true;
    else if (args.is(i, "FAILOVER")) failover = true;
    else if (args.is(i, "ABORT")) abort = true;
    else throw SYNTAX;
  }
  if (abort) {
    if (save !== undefined || now || force || safe || failover) throw SYNTAX;
    if (!ctx.server.admin.abortShutdown()) throw NO_SHUTDOWN;
    return reply.ok();
  }
  const reason = ctx.server.admin.shutdown(ctx.client, { save, now, force, safe, failover });
  if (reason !== undefined) throw new ReplyError(`ERR ${reason}`);
}

/**
 * The number of numeric arguments that each LOLWUT version accepts. The first argument is the image's width,
 * and the last argument is its height.
 */
const LOLWUT_SIZES = new Map([
  [5, 3],
  [6, 2],
]);

export function lolwut(ctx: Context, args: Args, reply: Reply): void {
  const version = args.count > 2 && args.is(1, "VERSION") ? Number(integerAt(args, 2)) : 0;
  const maxArguments = LOLWUT_SIZES.get(version) ?? 0;
  const sizes = Array.from({ length: Math.min(maxArguments, args.count - 3) }, (_, i) =>
    Number(integerAt(args, 3 + i)),
  );
  const image = drawMesh(ctx.nowMs, version, sizes[0], sizes[maxArguments - 1]);
  reply.verbatim("txt", `${image}\nslotmesh ver. ${ctx.server.admin.version}\n`);
}
