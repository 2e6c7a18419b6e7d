// Reads the options of a replicated XADD or XTRIM.
import type { Args } from "../../../engine/args.ts";

/** Returns the number of arguments of the XADD option at `at`, including its name, or 0 for the entry's ID. */
export function optionLength(args: Args, at: number): number {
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
