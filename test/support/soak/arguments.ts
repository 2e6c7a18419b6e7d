// Parses the arguments of `bun run soak`.
import { relative, resolve } from "node:path";
import { parseArgs } from "node:util";
import { ROOT } from "../servers.ts";
import { filesOf, type Soak, SOAKS } from "./table.ts";

export const USAGE = "bun run soak NAME|all [GROUP|PATH…] [--minutes N] [--shard I/N] [-t PATTERN]";

export interface SoakRequest {
  /** The chosen soaks that have a chosen file. */
  readonly soaks: readonly { readonly soak: Soak; readonly files: readonly string[] }[];
  /** The duration of each soak. Default: each file runs once. */
  readonly minutes: number | undefined;
  /** Options for `bun test`. */
  readonly options: readonly string[];
}

const GROUPS = new Set(SOAKS.flatMap(({ groups = [] }) => groups));

/**
 * Returns undefined if the arguments ask for the list of soaks.
 * @throws Error with a message for the user
 */
export function parseSoakArguments(args: readonly string[]): SoakRequest | undefined {
  const { values, positionals } = parseArgs({
    args: args.filter((arg) => arg !== "--"),
    allowPositionals: true,
    options: {
      minutes: { type: "string" },
      shard: { type: "string" },
      "test-name-pattern": { type: "string", short: "t" },
      help: { type: "boolean", short: "h" },
    },
  });
  const [name, ...filters] = positionals;
  if (values.help || Object.keys(values).length + positionals.length === 0) return undefined;
  const named = SOAKS.filter((soak) => name === "all" || name === soak.name);
  if (named.length === 0) {
    const problem = name === undefined ? "the name of a soak is missing" : `unknown soak '${name}'`;
    throw new Error(`${problem}; valid names: ${SOAKS.map((soak) => soak.name).join(", ")}, all`);
  }
  const files = shardOf(filterFiles(named.flatMap(filesOf), filters), values.shard ?? "1/1");
  const pattern = values["test-name-pattern"];
  return {
    soaks: named
      .map((soak) => ({ soak, files: filesOf(soak).filter((file) => files.includes(file)) }))
      .filter((each) => each.files.length > 0),
    minutes: values.minutes === undefined ? undefined : parseMinutes(values.minutes),
    // Each file runs on its own, and most files have no matching test.
    options: pattern === undefined ? [] : [`--test-name-pattern=${pattern}`, "--pass-with-no-tests"],
  };
}

function parseMinutes(text: string): number {
  const minutes = Number(text);
  if (minutes > 0 && Number.isFinite(minutes)) return minutes;
  throw new Error(`--minutes takes a positive number, not '${text}'`);
}

/** Keeps the files in the named groups, folders and files. Without a filter, it keeps all. */
function filterFiles(files: readonly string[], filters: readonly string[]): readonly string[] {
  if (filters.length === 0) return files;
  const matches = filters.flatMap((filter) => {
    const path = GROUPS.has(filter) ? `test/${filter}` : relative(ROOT, resolve(ROOT, filter));
    const matching = files.filter((file) => `${file}/`.startsWith(`${path}/`));
    if (matching.length === 0) throw new Error(`'${filter}' is not a group, folder or file of this soak`);
    return matching;
  });
  return [...new Set(matches)];
}

function shardOf(files: readonly string[], text: string): string[] {
  const [, index = 0, count = 0] = /^(\d+)\/(\d+)$/.exec(text)?.map(Number) ?? [];
  if (index < 1 || index > count) throw new Error(`--shard takes I/N with I from 1 to N, not '${text}'`);
  const shard = files.filter((_, i) => i % count === index - 1);
  if (shard.length === 0) throw new Error(`shard ${text} has no test files`);
  return shard;
}
