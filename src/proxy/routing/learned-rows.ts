// Builds command table entries (rows) from the reply of a backend server (a shard) to COMMAND. With these
// entries, the proxy can route commands that the shards support and slotmesh itself does not.
import { type Flag, printedFlags } from "../../commands/flags.ts";
import type { KeyFlag, KeySpec } from "../../commands/keyspec.ts";
import type { CommandSpec } from "../../commands/row.ts";
import { fieldsOf, type ReplyValue } from "../../resp/reply-reader.ts";

/** Parses the RESP2 reply to COMMAND. Throws an Error if the reply is malformed. */
export function learnedRows(reply: ReplyValue): readonly CommandSpec[] {
  return listOf(reply).map(rowOf);
}

function rowOf(value: ReplyValue): CommandSpec {
  const [name, arity, flags, first, last, step, , tips = [], specs, subcommands = []] = listOf(value);
  const keys =
    specs === undefined ? rangeKeys(Number(first), Number(last), Number(step)) : listOf(specs).map(keySpecOf);
  const own = listOf(subcommands).map(rowOf);
  return {
    name: String(name).replace(/^.*\|/, ""),
    arity: Number(arity),
    flags: textsOf(flags).filter((flag): flag is Flag => (printedFlags as readonly string[]).includes(flag)),
    since: "",
    summary: "",
    keys,
    tips: textsOf(tips),
    ...(own.length > 0 && { subcommands: own }),
  };
}

/**
 * Converts the first-key, last-key and step fields to key specs. Servers before Redis 7.0 report only these
 * fields.
 */
function rangeKeys(first: number, last: number, step: number): readonly KeySpec[] {
  if (first === 0) return [];
  const range = [last < 0 ? last : last - first, step, 0] as const;
  return [{ flags: ["RW"], begin: { index: first }, find: { range } }];
}

function keySpecOf(value: ReplyValue): KeySpec {
  const fields = mapOf(value);
  const begin = mapOf(fields.get("begin_search"));
  const find = mapOf(fields.get("find_keys"));
  const from = mapOf(begin.get("spec"));
  const to = mapOf(find.get("spec"));
  const number = (name: string): number => Number(to.get(name));
  return {
    flags: textsOf(fields.get("flags")) as KeyFlag[],
    begin: from.has("index")
      ? { index: Number(from.get("index")) }
      : from.has("keyword")
        ? { keyword: String(from.get("keyword")), startFrom: Number(from.get("startfrom")) }
        : "unknown",
    find: to.has("lastkey")
      ? { range: [number("lastkey"), number("keystep"), number("limit")] }
      : to.has("keynumidx")
        ? { keynum: [number("keynumidx"), number("firstkey"), number("keystep")] }
        : "unknown",
  };
}

function listOf(value: ReplyValue | undefined): readonly ReplyValue[] {
  if (!Array.isArray(value)) throw new Error("the reply to COMMAND has an unexpected format");
  return value as readonly ReplyValue[];
}

const textsOf = (value: ReplyValue | undefined): readonly string[] => listOf(value).map(String);

const mapOf = (value: ReplyValue | undefined): ReadonlyMap<string, ReplyValue> => fieldsOf(listOf(value));
