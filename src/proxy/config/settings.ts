// Parses the proxy's YAML file: Twemproxy's format with additional settings. An invalid or missing setting
// stops startup with an error that names its line.
import { isMap, LineCounter, parseDocument, type YAMLError } from "yaml";
import { isSameAddress } from "../../client/address.ts";
import { StartError } from "../../io/serving/start-error.ts";
import type { SettingsSource } from "./pool-fields.ts";
import { PoolReader } from "./pool-reader.ts";
import type { ListenSettings, PoolSettings, ShardSettings } from "./pool-settings.ts";
import { readUsers } from "./users.ts";
import { readFields, textOf } from "./yaml-fields.ts";

export type { ListenSettings, PoolSettings, ShardSettings };

/** Also loads the ACL files and certificates. Throws a StartError that names `file` and the line. */
export function readSettings(
  text: string,
  file: string,
  onDependency: SettingsSource["onDependency"] = () => {},
): readonly PoolSettings[] {
  const lines = new LineCounter();
  const document = parseDocument(text.replace(/\r(?!\n)/g, "\n"), {
    lineCounter: lines,
    // Twemproxy's parser also accepts CR line ends, and a comment that touches a closing quote.
    strict: false,
    uniqueKeys: (a, b) => textOf(a) === textOf(b),
  });
  const fail = (node: unknown, reason: string): never => {
    const range = (node as { readonly range?: readonly number[] | null } | null)?.range;
    const at = range === undefined || range === null ? "" : `, line ${lines.linePos(range[0]!).line}`;
    throw new StartError(`${file}${at}: ${reason}`);
  };
  const [syntaxError] = document.errors;
  if (syntaxError !== undefined) fail({ range: syntaxError.pos }, describeSyntaxError(syntaxError));
  if (!isMap(document.contents) || document.contents.items.length === 0)
    return fail(document.contents, "the file defines no pool");
  const pools = document.contents.items.map((pair) =>
    new PoolReader(readFields(pair, fail, { file, onDependency })).read(readUsers),
  );
  for (const [i, { listen, name }] of pools.entries()) {
    const other = pools.slice(0, i).find((pool) => isSameAddress(pool.listen, listen));
    if (other !== undefined)
      fail(undefined, `the pools ${other.name} and ${name} have the same 'listen' address`);
  }
  return pools;
}

/** Omits the source text that the parser quotes, because it may be a password. */
function describeSyntaxError({ code, message }: YAMLError): string {
  if (code === "TAG_RESOLVE_FAILED") return "a value that starts with '!' must be in quotes";
  if (code === "BAD_DQ_ESCAPE") return "invalid escape sequence in double quotes";
  return message.replace(/(?: at line |(?<=\w): |\n).*/s, "");
}
