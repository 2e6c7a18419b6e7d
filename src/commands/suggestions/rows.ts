// Command table entries for suggestion dictionaries. Unlike an index, a dictionary is an ordinary key.
import { engine } from "../../engine/exports.ts";
import { family, keyAt } from "../family.ts";

export const suggestions = family("search", [
  {
    name: "ft.sugadd",
    arity: -4,
    flags: ["write", "denyoom", "module"],
    keys: [keyAt(1, "RW", "access", "update")],
    since: "1.0.0",
    complexity: "O(log(N)) for N suggestions.",
    summary: "Adds a suggestion to a dictionary or changes its score, creating the dictionary if needed.",
    syntax: "key string score:double [INCR] [PAYLOAD payload]",
    run: engine.ftSugadd,
  },
  {
    name: "ft.sugdel",
    arity: 3,
    flags: ["write", "module"],
    keys: [keyAt(1, "RW", "access", "delete")],
    since: "1.0.0",
    complexity: "O(log(N)) for N suggestions.",
    summary: "Deletes a suggestion, and deletes its dictionary if that becomes empty.",
    syntax: "key string",
    run: engine.ftSugdel,
  },
  {
    name: "ft.sugget",
    arity: -3,
    flags: ["readonly", "module"],
    keys: [keyAt(1, "RO", "access")],
    since: "1.0.0",
    complexity: "O(log(N)+M) for N suggestions, of which M match.",
    summary: "Returns the best completions of a prefix from a dictionary of suggestions.",
    syntax: "key prefix [FUZZY] [WITHSCORES] [WITHPAYLOADS] [MAX max:integer] [TRIM]",
    run: engine.ftSugget,
  },
  {
    name: "ft.suglen",
    arity: 2,
    flags: ["readonly", "module"],
    keys: [keyAt(1, "RO", "access")],
    since: "1.0.0",
    complexity: "O(1)",
    summary: "Returns the number of suggestions in a dictionary.",
    syntax: "key",
    run: engine.ftSuglen,
  },
]);
