// Finds in a script's source the calls that can need another shard. A name or key that is in a variable stays hidden.
import { coversKeyspace } from "../../commands/row.ts";
import type { CommandTable } from "../../commands/table.ts";
import type { Args } from "../../engine/args.ts";

/** Matches a comment, a string, or a call with a literal command name. Only the call has groups. */
const TOKEN =
  /(?:--)?\[\[[^]*?(?:\]\]|$)|--.*|\b(?:redis|server)\.p?call\s*\(\s*(["'])(\w+)\1|"[^"\n]*"?|'[^'\n]*'?/g;
/** A string without escapes, or an element of KEYS or ARGV. */
const OPERAND = /"([^"\\\n]*)"|'([^'\\\n]*)'|(KEYS|ARGV)\[([1-9]\d*)\]/g;
/** Matches the argument after a command's name if it only concatenates operands. */
const ARGUMENT = new RegExp(
  String.raw`\s*,\s*((?:${OPERAND.source})(?:\s*\.\.\s*(?:${OPERAND.source})){0,15})\s*[,)]`,
  "y",
);
const DECLARED_KEY = /^KEYS\[\d+\]$/;

export interface ScriptCalls {
  /** The first command that needs the keys of all shards. */
  readonly keyspaceCall: string | undefined;
  /** The Lua expressions of the undeclared keys that `keyOf` can compute. */
  readonly keyExpressions: readonly string[];
}

export function callsOf(source: string, table: CommandTable): ScriptCalls {
  let keyspaceCall: string | undefined;
  const keyExpressions = new Set<string>();
  for (const { 0: call, 2: name, index } of source.matchAll(TOKEN)) {
    const row = name === undefined ? undefined : table.named(name);
    if (row === undefined) continue;
    if (coversKeyspace(row.command)) keyspaceCall ??= row.fullName.toUpperCase();
    if (table.hasKeys[row.id] === 0 || table.likelyKey[row.id] !== 1 || row.group === "pubsub") continue;
    ARGUMENT.lastIndex = index + call.length;
    const expression = ARGUMENT.exec(source)?.[1];
    if (expression !== undefined && !DECLARED_KEY.test(expression)) keyExpressions.add(expression);
  }
  return { keyspaceCall, keyExpressions: [...keyExpressions] };
}

/**
 * Computes a key for the request that runs the script. Returns undefined if the request lacks an operand, or if the key
 * is empty: callers pass an empty argument to omit an optional key.
 */
export function keyOf(expression: string, args: Args): string | undefined {
  const argvAt = 3 + (args.number(2) ?? 0);
  let key = "";
  for (const [, doubleQuoted, singleQuoted, list, position] of expression.matchAll(OPERAND)) {
    const index = (list === "KEYS" ? 3 : argvAt) + Number(position) - 1;
    if (list === undefined) key += doubleQuoted ?? singleQuoted!;
    else if (index >= 3 && index < Math.min(args.count, list === "KEYS" ? argvAt : Infinity))
      key += args.latin1(index);
    else return undefined;
  }
  return key === "" ? undefined : key;
}
