// The MONITOR command, which makes the server stream every request that it processes to this client.
import type { Args } from "../../engine/args.ts";
import { MONITOR_IN_EXEC } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import type { Context } from "../context.ts";

export function monitor(ctx: Context, _args: Args, reply: Reply): void {
  if (ctx.client.cannotBlock) throw MONITOR_IN_EXEC;
  ctx.client.isMonitor = true;
  reply.ok();
}
