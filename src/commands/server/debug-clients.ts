// The DEBUG subcommands for client memory usage: CLIENT-EVICTION and REPLYBUFFER.
import type { Args } from "../../engine/args.ts";
import { EVICTION_OFF, subcommandSyntaxError } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import { integerAt } from "../arguments.ts";
import type { Context } from "../context.ts";

/**
 * Clients are bucketed by memory usage in powers of two. The first bucket is below 2^15 bytes, and the last
 * is 2^32 and above.
 */
const FIRST_POWER = 15;
const BUCKETS = 19;

/** DEBUG CLIENT-EVICTION: shows the clients that `maxmemory-clients` may evict, bucketed by memory usage. */
export function clientEviction(ctx: Context, _args: Args, reply: Reply): void {
  const { clients, config } = ctx.server.admin;
  if (config.text("maxmemory-clients") === "0") throw EVICTION_OFF;
  const buckets = Array.from({ length: BUCKETS }, () => ({ bytes: 0, count: 0 }));
  for (const { isEvictable, memoryBytes } of clients.all()) {
    if (!isEvictable) continue;
    const power = Math.floor(Math.log2(memoryBytes)) + 1;
    const bucket = buckets[Math.min(Math.max(power - FIRST_POWER, 0), BUCKETS - 1)]!;
    bucket.bytes += memoryBytes;
    bucket.count++;
  }
  const lines = buckets.map(({ bytes, count }, i) => {
    const from = i === 0 ? 0 : 2 ** (FIRST_POWER + i - 1);
    const to = i === BUCKETS - 1 ? "or more" : `- ${2 ** (FIRST_POWER + i) - 1}`;
    return `bucket ${from} ${to}: tot-mem: ${bytes}, clients: ${count}\n`;
  });
  reply.verbatim("txt", lines.join(""));
}

/**
 * DEBUG REPLYBUFFER PEAK-RESET-TIME: sets how often the `rbp` field of CLIENT LIST is reset. The reply buffer
 * itself is shared by all clients.
 */
export function replyBuffer(ctx: Context, args: Args, reply: Reply): void {
  if (!args.is(2, "PEAK-RESET-TIME")) throw subcommandSyntaxError("DEBUG", args.latin1(1));
  const { debugging } = ctx.server.admin;
  if (args.is(3, "RESET")) debugging.setReplyPeakResetInterval();
  else debugging.setReplyPeakResetInterval(args.is(3, "NEVER") ? Infinity : Number(integerAt(args, 3)));
  reply.ok();
}
