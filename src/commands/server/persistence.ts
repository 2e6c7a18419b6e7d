// Handlers for the persistence commands SAVE, BGSAVE, LASTSAVE and BGREWRITEAOF.
import type { Args } from "../../engine/args.ts";
import {
  NO_SAVE_TO_CANCEL,
  REWRITE_FAILED,
  REWRITE_IN_PROGRESS,
  SAVE_FAILED,
  SAVE_IN_PROGRESS,
  SYNTAX,
} from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import type { Context } from "../context.ts";

export function save(ctx: Context, _args: Args, reply: Reply): void {
  const { persistence } = ctx.server.admin;
  if (persistence.isSaving) throw SAVE_IN_PROGRESS;
  if (!persistence.save()) throw SAVE_FAILED;
  reply.ok();
}

/**
 * BGSAVE [SCHEDULE | CANCEL]. SCHEDULE has no effect, because no other background job prevents a save. Inside EXEC the
 * save is always deferred, so that the snapshot cannot contain half a transaction.
 */
export function bgsave(ctx: Context, args: Args, reply: Reply): void {
  if (args.count === 2 && args.is(1, "CANCEL")) return cancelSave(ctx, reply);
  if (args.count > 1 && !(args.count === 2 && args.is(1, "SCHEDULE"))) throw SYNTAX;
  const { persistence } = ctx.server.admin;
  if (persistence.isSaving) throw SAVE_IN_PROGRESS;
  if (ctx.client.cannotBlock) {
    persistence.scheduleSave();
    return reply.simple("Background saving scheduled");
  }
  persistence.saveInBackground();
  reply.simple("Background saving started");
}

/** Valkey's BGSAVE CANCEL. It affects neither an AOF rewrite nor a full sync. */
function cancelSave(ctx: Context, reply: Reply): void {
  const { persistence } = ctx.server.admin;
  if (persistence.isSaving) {
    persistence.abandonSave();
    return reply.simple("Background saving cancelled");
  }
  if (!persistence.unscheduleSave()) throw NO_SAVE_TO_CANCEL;
  reply.simple("Scheduled background saving cancelled");
}

/**
 * BGREWRITEAOF. Inside EXEC the rewrite is deferred, so that the new base file cannot contain half a
 * transaction.
 */
export function bgrewriteaof(ctx: Context, _args: Args, reply: Reply): void {
  const { appendOnly } = ctx.server.admin;
  if (appendOnly.isRewriting) throw REWRITE_IN_PROGRESS;
  if (ctx.client.cannotBlock) {
    appendOnly.scheduleRewrite();
    return reply.simple("Background append only file rewriting scheduled");
  }
  if (!appendOnly.rewriteInBackground()) throw REWRITE_FAILED;
  reply.simple("Background append only file rewriting started");
}

export function lastsave(ctx: Context, _args: Args, reply: Reply): void {
  reply.integer(ctx.server.admin.persistence.lastSaveSeconds);
}
