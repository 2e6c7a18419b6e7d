// Command table entries for the HyperLogLog commands. A HyperLogLog estimates the number of distinct elements
// to within about 1%, in at most 12 KB.
import type { Args } from "../../engine/args.ts";
import { engine } from "../../engine/exports.ts";
import { unknownPfdebug } from "../../resp/errors.ts";
import type { Context } from "../context.ts";
import { family, keyAt, keysFrom, withNotes } from "../family.ts";
import type { KeyFinder } from "../key-finders.ts";

/**
 * Rejects an unknown PFDEBUG subcommand. Valid subcommands never reach this handler: they run in the engine
 * (the WebAssembly module), through the `shortcut` field of the PFDEBUG entry.
 */
function pfdebug(_ctx: Context, args: Args): never {
  throw unknownPfdebug(args.latin1(1));
}

const DESTINATION_FLAGS = ["RW", "access", "insert"] as const;
const SOURCE_FLAGS = ["RO", "access"] as const;

/** The key specs require a source key, but PFMERGE does not. */
const findMergedKeys: KeyFinder = (words, found) => {
  found.add(1, DESTINATION_FLAGS);
  for (let at = 2; at < words.count; at++) found.add(at, SOURCE_FLAGS);
  return true;
};

export const hyperLogLogs = family("hyperloglog", [
  {
    name: "pfadd",
    arity: -2,
    flags: ["write", "denyoom", "fast"],
    keys: [keyAt(1, "RW", "insert")],
    since: "2.8.9",
    complexity: "O(1) per element.",
    summary: "Adds elements to a HyperLogLog, creating it if needed.",
    syntax: "key [element...]",
    run: engine.pfadd,
  },
  {
    name: "pfcount",
    arity: -2,
    flags: ["readonly", "may_replicate"],
    keys: [
      withNotes(
        keysFrom(1, -1, 1, "RW", "access"),
        "The flags are those of Redis, which stores the count in the value. slotmesh only reads the key.",
      ),
    ],
    since: "2.8.9",
    complexity:
      "O(1) and usually very quick for one key. A union of N keys takes O(N), and each key adds considerable work.",
    summary: "Estimates the number of distinct elements in the union of one or more HyperLogLogs.",
    syntax: "key...",
    run: engine.pfcount,
  },
  {
    name: "pfdebug",
    arity: 3,
    flags: ["write", "denyoom", "admin"],
    keys: [keyAt(2, "RW", "access")],
    since: "2.8.9",
    complexity: "N/A",
    summary: "Inspects or converts the encoding of a HyperLogLog (GETREG, DECODE, ENCODING, TODENSE).",
    syntax: "subcommand key",
    system: true,
    run: pfdebug,
    shortcut: engine.pfdebug,
  },
  {
    name: "pfmerge",
    arity: -2,
    flags: ["write", "denyoom"],
    keys: [keyAt(1, ...DESTINATION_FLAGS), keysFrom(2, -1, 1, ...SOURCE_FLAGS)],
    findKeys: findMergedKeys,
    since: "2.8.9",
    complexity: "O(N) for N keys. Each key adds considerable work.",
    summary: "Merges HyperLogLogs into a destination HyperLogLog.",
    syntax: "destkey:key [sourcekey:key...]",
    run: engine.pfmerge,
  },
  {
    name: "pfselftest",
    arity: 1,
    flags: ["admin"],
    since: "2.8.9",
    complexity: "N/A",
    summary: "Runs a self-test of the HyperLogLog implementation.",
    system: true,
    run: engine.pfselftest,
  },
]);
