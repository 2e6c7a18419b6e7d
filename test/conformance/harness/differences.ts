// Lists the replies in which slotmesh intentionally differs from Redis 8.8, each with its reason.
// Any other difference that the random conformance tests find is a bug.
import { plain, type Reply } from "../../support/resp.ts";
import { withoutDumpFooter } from "./state.ts";
import type { Request } from "./step.ts";
import {
  RDB_PAYLOAD_FOOTER,
  RDB_TYPE_HASH,
  RDB_TYPE_HASH_LISTPACK_EX,
  RDB_TYPE_STREAM_2,
  RDB_TYPE_STREAM_5,
} from "../../../assembly/rdb/format.ts";

export interface IntendedDifference {
  readonly reason: string;
  matches(request: Request, theirs: Reply, ours: Reply): boolean;
}

const name = (request: Request): string => String(request.args[0]).toLowerCase();
const option = (request: Request): string => String(request.args[1] ?? "").toLowerCase();

/** The end of a stream's payload: the default duration and size (100 each), no producers, and two counters. */
const NO_PRODUCERS = Buffer.of(0x40, 100, 0x40, 100, 0, 0, 0);

const INTENDED_DIFFERENCES: readonly IntendedDifference[] = [
  {
    reason: "expiry times are stored as doubles, so times beyond 2^53 ms (the year 287396) are rounded",
    matches: (request, theirs, ours) =>
      ["pexpiretime", "pttl"].includes(name(request)) &&
      [theirs, ours].every((reply) => Number(plain(reply.value)) > Number.MAX_SAFE_INTEGER - 2e12),
  },
  {
    reason: "two expiry times beyond 2^53 ms may round to the same value, which affects GT and LT",
    matches: (request, theirs, ours) =>
      /^p?expire(at)?$/.test(name(request)) &&
      [theirs, ours].every((reply) => reply.value.kind === "integer") &&
      Number(request.args[2]) > Number.MAX_SAFE_INTEGER / 1000,
  },
  {
    reason: "the syntax error of a filter, which quotes the expression, is truncated to 256 bytes",
    matches: (request, theirs, ours) =>
      name(request) === "vsim" &&
      ours.value.kind === "error" &&
      ours.raw.length === "-\r\n".length + 256 &&
      theirs.raw.subarray(0, ours.raw.length - 2).equals(ours.raw.subarray(0, -2)),
  },
  {
    reason:
      "DUMP declares the oldest RDB version that can hold the value, and Redis declares its own version",
    matches: (request, theirs, ours) =>
      name(request) === "dump" &&
      Bun.deepEquals(withoutDumpFooter(theirs.value), withoutDumpFooter(ours.value)),
  },
  {
    reason: "a listpackex without an expiring field is dumped as a plain hash, which every version reads",
    matches: (request, { value: theirs }, { value: ours }) =>
      name(request) === "dump" &&
      theirs.kind === "bulk" &&
      ours.kind === "bulk" &&
      theirs.bytes[0] === RDB_TYPE_HASH_LISTPACK_EX &&
      ours.bytes[0] === RDB_TYPE_HASH,
  },
  {
    reason: "a stream without groups and producers is dumped in the older format, which every version reads",
    matches: (request, { value: theirs }, { value: ours }) =>
      name(request) === "dump" &&
      theirs.kind === "bulk" &&
      ours.kind === "bulk" &&
      ours.bytes[0] === RDB_TYPE_STREAM_2 &&
      theirs.bytes
        .subarray(0, -RDB_PAYLOAD_FOOTER)
        .equals(
          Buffer.concat([
            Buffer.of(RDB_TYPE_STREAM_5),
            ours.bytes.subarray(1, -RDB_PAYLOAD_FOOTER),
            NO_PRODUCERS,
          ]),
        ),
  },
  {
    reason: "a malformed XREAD or XREADGROUP has no keys, but Redis routes it by the arguments after STREAMS",
    matches: (request, theirs, ours) =>
      name(request).startsWith("xread") &&
      String(plain(theirs.value)).startsWith("-CROSSSLOT") &&
      String(plain(ours.value)).startsWith("-ERR"),
  },
  {
    reason: "an error quotes at most 64 KiB of an argument",
    matches: (_, theirs, ours) =>
      ours.value.kind === "error" &&
      ours.raw.length > 65_536 &&
      ours.raw.compare(theirs.raw, 0, 65_536, 0, 65_536) === 0,
  },
  {
    reason: "XREADGROUP without GROUP is routed by its keys, which Redis does not find",
    matches: (request, theirs, ours) =>
      name(request) === "xreadgroup" &&
      request.args.slice(1, 4).includes("STREAMS") &&
      theirs.value.kind === "error" &&
      String(plain(ours.value)).startsWith("-CROSSSLOT"),
  },
  {
    reason: "LOLWUT draws a different picture; only the reply type is the same",
    matches: (request, theirs, ours) =>
      name(request) === "lolwut" && theirs.value.kind === ours.value.kind && ours.value.kind !== "error",
  },
  {
    reason: "slotmesh has its own HELP texts",
    matches: (request, theirs, ours) =>
      option(request) === "help" && theirs.value.kind === "array" && ours.value.kind === "array",
  },
];

/** Returns the reason if the difference between the two replies is intended, and undefined otherwise. */
export function reasonIfIntended(request: Request, theirs: Reply, ours: Reply): string | undefined {
  return INTENDED_DIFFERENCES.find((difference) => difference.matches(request, theirs, ours))?.reason;
}
