// The DEBUG subcommands that show how keys and values are stored: OBJECT, SDSLEN, LISTPACK, QUICKLIST,
// HTSTATS and HTSTATS-KEY.
import { byteText } from "../../base/byte-text.ts";
import { quote } from "../../base/words.ts";
import type { Args } from "../../engine/args.ts";
import { LOOKUP_NO_TOUCH } from "../../engine/keys.ts";
import type { TableShape } from "../../engine/shapes.ts";
import {
  DEBUG_DATABASE_OUT_OF_RANGE,
  NOT_SDS_STRING,
  NO_HASHTABLE,
  NO_LISTPACK,
  NO_QUICKLIST,
  NO_SUCH_KEY,
} from "../../resp/errors.ts";
import type { Reply, Slice } from "../../resp/reply.ts";
import { intAt } from "../arguments.ts";
import type { Context } from "../context.ts";

/** DEBUG OBJECT. It also describes an expired key that has not been deleted yet. */
export function object(ctx: Context, args: Args, reply: Reply): void {
  ctx.keys.asStored(() => describe(ctx, args, reply));
}

function describe(ctx: Context, args: Args, reply: Reply): void {
  const key = args.at(2);
  const encoding = ctx.keys.inspection.encoding(key, LOOKUP_NO_TOUCH);
  const clock = ctx.keys.clocks.accessClock(key, LOOKUP_NO_TOUCH);
  const idle = ctx.keys.clocks.idleSeconds(key, LOOKUP_NO_TOUCH);
  if (encoding === undefined || clock === undefined || idle === undefined) throw NO_SUCH_KEY;
  // The length of the DUMP payload without its type, version and checksum (11 bytes).
  const length = (ctx.rdb.dump(key, LOOKUP_NO_TOUCH)?.length ?? 11) - 11;
  const nodes = encoding === "quicklist" ? describeNodes(ctx, key) : "";
  reply.simple(
    `Value at:0x${key.ptr.toString(16).padStart(12, "0")} refcount:1 encoding:${encoding} ` +
      `serializedlength:${length} lru:${clock} lru_seconds_idle:${idle}${nodes}`,
  );
}

/**
 * DEBUG SDSLEN. A key and its value share one allocation. The allocation's overhead is reported as part of
 * the value.
 */
export function sdslen(ctx: Context, args: Args, reply: Reply): void {
  const key = args.at(2);
  const total = ctx.keys.inspection.memoryUsage(key, 0);
  if (total === undefined) throw NO_SUCH_KEY;
  const spareBytes = ctx.keys.inspection.stringSpareBytes(key);
  if (spareBytes === undefined) throw NOT_SDS_STRING;
  reply.simple(
    `key_sds_len:${key.length}, key_sds_avail:0, key_zmalloc: ${key.length}, ` +
      `val_sds_len:${ctx.keys.string(key, LOOKUP_NO_TOUCH)!.length}, val_sds_avail:${spareBytes}, val_zmalloc: ${total - key.length}`,
  );
}

/**
 * Returns the `ql_` fields that DEBUG OBJECT adds for a list: quicklist node statistics and the related
 * directives.
 */
function describeNodes(ctx: Context, key: Slice): string {
  const nodes = ctx.keys.inspection.listNodes(key);
  const { config } = ctx.server.admin;
  const sum = (of: "elements" | "bytes"): number => nodes.reduce((all, node) => all + node[of], 0);
  return (
    ` ql_nodes:${nodes.length} ql_avg_node:${hundredths(sum("elements") / nodes.length)} ` +
    `ql_listpack_max:${config.text("list-max-listpack-size")} ` +
    `ql_compressed:${config.text("list-compress-depth") === "0" ? 0 : 1} ql_uncompressed_size:${sum("bytes")}`
  );
}

/** Formats like C's `%.2f`, which rounds an exact tie such as 2.625 to even. `toFixed` would round it up. */
function hundredths(value: number): string {
  const isTie = Math.abs((value * 8) % 2) === 1;
  const below = Math.floor(value * 100);
  return (isTie && below % 2 === 0 ? below / 100 : value).toFixed(2);
}

/** DEBUG LISTPACK. Redis prints the details to its standard output; slotmesh sends them to the client. */
export function listpack(ctx: Context, args: Args, reply: Reply): void {
  const key = args.at(2);
  const encoding = ctx.keys.inspection.encoding(key, LOOKUP_NO_TOUCH);
  if (encoding === undefined) throw NO_SUCH_KEY;
  if (!encoding.startsWith("listpack")) throw NO_LISTPACK;
  const elements = ctx.keys.inspection.packedElements(key);
  const lines = elements.map(
    ({ offset, bytes, text }) => ` at ${offset}, ${bytes} bytes: ${quote(byteText(text))}\n`,
  );
  reply.verbatim("txt", `elements: ${elements.length}\n${lines.join("")}`);
}

export function quicklist(ctx: Context, args: Args, reply: Reply): void {
  const key = args.at(2);
  if (!ctx.keys.has(key)) throw NO_SUCH_KEY;
  if (ctx.keys.inspection.encoding(key, LOOKUP_NO_TOUCH) !== "quicklist") throw NO_QUICKLIST;
  const nodes = ctx.keys.inspection.listNodes(key);
  const lines = nodes.map(({ elements, bytes, compressedBytes }, i) => {
    const compressed = compressedBytes === 0 ? "" : `, compressed to ${compressedBytes}`;
    return ` node ${i}: ${elements} elements, ${bytes} bytes${compressed}\n`;
  });
  reply.verbatim("txt", `nodes: ${nodes.length}\n${lines.join("")}`);
}

export function databaseTable(ctx: Context, args: Args, reply: Reply): void {
  const database = intAt(args, 2);
  if (database < 0 || database >= ctx.server.databaseScope.count) throw DEBUG_DATABASE_OUT_OF_RANGE;
  reply.verbatim("txt", describeTable(ctx.keys.inspection.tableShape(database)));
}

export function valueTable(ctx: Context, args: Args, reply: Reply): void {
  const key = args.at(2);
  if (!ctx.keys.has(key)) throw NO_SUCH_KEY;
  const shape = ctx.keys.inspection.valueShape(key);
  if (shape === undefined) throw NO_HASHTABLE;
  reply.verbatim("txt", describeTable(shape));
}

function describeTable({ tables, elements, buckets, longest, byLines }: TableShape): string {
  const lines = byLines.map(
    (count, i) => ` buckets of ${i + 1}${i === 3 ? " or more" : ""} cache lines: ${count}\n`,
  );
  return (
    `hashtables: ${tables}\n number of elements: ${elements}\n number of buckets: ${buckets}\n` +
    `${lines.join("")} elements in the fullest bucket: ${longest}\n`
  );
}
