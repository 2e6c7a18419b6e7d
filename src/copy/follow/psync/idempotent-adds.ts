// Translates a replicated XADD … IDMP. Only a master may combine that option with the entry's ID, so the target gets
// an ordinary XADD, followed by XIDMPRECORD.
import { RDB_VERSION_PRODUCERS } from "../../../../assembly/rdb/format.ts";
import type { Args } from "../../../engine/args.ts";
import { encodeRequest } from "../../../resp/encode.ts";
import type { ValueDecoder } from "../../source/values.ts";

export type ProducerSupport = Pick<ValueDecoder, "contentId" | "streamVersion">;

/** Returns the number of arguments of the XADD option at `at`, including its name, or 0 for the entry's ID. */
function optionLength(args: Args, at: number): number {
  if (args.is(at, "IDMP")) return 3;
  if (args.is(at, "IDMPAUTO") || args.is(at, "LIMIT")) return 2;
  if (args.is(at, "MAXLEN") || args.is(at, "MINID"))
    return args.equals(at + 1, "=") || args.equals(at + 1, "~") ? 3 : 2;
  return ["NOMKSTREAM", "KEEPREF", "DELREF", "ACKED"].some((word) => args.is(at, word)) ? 1 : 0;
}

/** Returns true if an XADD or XTRIM has the option ACKED or DELREF. */
export function hasTrimPolicy(args: Args): boolean {
  for (let at = 2; at < args.count && optionLength(args, at) > 0; at += optionLength(args, at))
    if (args.is(at, "ACKED") || args.is(at, "DELREF")) return true;
  return false;
}

/** Returns the encoded requests that replace the XADD, or undefined if it has neither IDMP nor IDMPAUTO. */
export function splitIdempotentAdd(args: Args, support: ProducerSupport): Uint8Array[] | undefined {
  let [optionAt, idAt] = [0, 2];
  for (; idAt < args.count && optionLength(args, idAt) > 0; idAt += optionLength(args, idAt))
    if (args.is(idAt, "IDMP") || args.is(idAt, "IDMPAUTO")) optionAt = idAt;
  if (optionAt === 0 || idAt >= args.count) return undefined;
  // Redis propagates a duplicate with the ID `*`, for which the target could add an entry.
  if (args.equals(idAt, "*")) return [];
  const words = Array.from({ length: args.count }, (_, at) => args.view(at));
  const add = encodeRequest(words.toSpliced(optionAt, optionLength(args, optionAt)));
  if (support.streamVersion < RDB_VERSION_PRODUCERS) return [add];
  const iid = args.is(optionAt, "IDMP") ? words[optionAt + 2]! : support.contentId(words.slice(idAt + 1));
  return [add, encodeRequest(["XIDMPRECORD", words[1]!, words[optionAt + 1]!, iid, words[idAt]!])];
}
