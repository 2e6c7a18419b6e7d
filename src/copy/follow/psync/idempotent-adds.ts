// Translates a replicated XADD … IDMP. Only a master may combine that option with the entry's ID, so the target gets
// an ordinary XADD, followed by XIDMPRECORD.
import { RDB_VERSION_PRODUCERS } from "../../../../assembly/rdb/format.ts";
import type { Args } from "../../../engine/args.ts";
import { encodeRequest } from "../../../resp/encode.ts";
import type { ValueDecoder } from "../../source/values.ts";
import { optionLength } from "./stream-options.ts";

export type ProducerSupport = Pick<ValueDecoder, "contentId" | "streamVersion">;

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
