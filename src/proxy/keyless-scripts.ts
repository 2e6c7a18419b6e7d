// A script without keys runs on the first shard. That is right if it reads no data, which the proxy cannot prove.
// The proxy refuses a script that visibly covers the whole keyspace, and logs a warning about the others.
import type { CommandTable, Row } from "../commands/table.ts";
import { digest } from "../io/hash.ts";
import type { Log } from "../io/serving/log.ts";
import { bytesOf } from "../resp/byte-text.ts";
import { ReplyError } from "../resp/errors.ts";
import type { ProxyClient } from "./client.ts";

/** Matches a comment, a string, or a call with a literal command name. Only the call has groups. */
const TOKEN =
  /(?:--)?\[\[[^]*?(?:\]\]|$)|--.*|\b(?:redis|server)\.p?call\s*\(\s*(["'])(\w+)\1|"[^"\n]*"?|'[^'\n]*'?/g;
const MAX_DIGESTS = 10_000;

/** Returns the first command of a script that needs the keys of all shards. */
function keyspaceCallOf(source: string, table: CommandTable): string | undefined {
  for (const [, , name] of source.matchAll(TOKEN)) {
    const row = name === undefined ? undefined : table.named(name);
    if (row === undefined) continue;
    const { keys = [], tips = [], flags } = row.command;
    const usesData = flags.includes("readonly") || flags.includes("write");
    if (usesData && keys.length === 0 && tips.some((tip) => tip.startsWith("request_policy:")))
      return row.fullName.toUpperCase();
  }
  return undefined;
}

export class KeylessScripts {
  /** The result of `keyspaceCallOf` by SHA1, for the scripts that have such a call. */
  readonly #keyspaceCalls = new Map<string, string>();
  #hasWarned = false;

  constructor(private readonly log: Log) {}

  /** Remembers a script for EVALSHA. Returns its first command that needs the keys of all shards. */
  inspect(source: string, table: CommandTable): string | undefined {
    const name = keyspaceCallOf(source, table);
    if (name !== undefined && this.#keyspaceCalls.size < MAX_DIGESTS)
      this.#keyspaceCalls.set(digest("sha1", bytesOf(source)), name);
    return name;
  }

  /** Throws a ReplyError if the current request is a script that would answer for one shard in place of all. */
  check({ pool, shardSet }: ProxyClient, { command: { runs } }: Row): void {
    const { args, commands, settings } = pool;
    if (runs === undefined || shardSet.shards.length === 1 || args.number(2) !== 0) return;
    const name =
      runs === "script"
        ? this.inspect(args.latin1(1), commands.table)
        : this.#keyspaceCalls.get(args.latin1(1).toLowerCase());
    if (name !== undefined)
      throw new ReplyError(
        `ERR a script without keys runs on one shard, so its ${name} would miss the others: send ${name} outside the script, or pass a key to choose a shard`,
      );
    // A cluster node itself rejects a key of another shard.
    if (this.#hasWarned || shardSet.redirects !== undefined) return;
    this.#hasWarned = true;
    this.log.warn(
      `Pool ${settings.name}: scripts and functions without keys run on shard ${shardSet.shardAt(0).name}, and see only its data. Pass the keys that they use as key arguments.`,
    );
  }
}
