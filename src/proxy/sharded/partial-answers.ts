// Finds the requests that see one shard although they need all: a script without keys that visibly covers the whole
// keyspace, and SORT with patterns that may name keys of other shards. Earlier releases ran them, so the proxy only
// logs a warning, unless `refuse_partial` is set.
import { policyOf } from "../../commands/row.ts";
import type { CommandTable, Row } from "../../commands/table.ts";
import { digest } from "../../io/hash.ts";
import type { Log } from "../../io/serving/log.ts";
import { bytesOf } from "../../resp/byte-text.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { ClientPool } from "../connection/client.ts";
import type { ShardSet } from "../upstream/shard-set.ts";
import { hasUnconfinedPatterns } from "./sort-patterns.ts";

/** Matches a comment, a string, or a call with a literal command name. Only the call has groups. */
const TOKEN =
  /(?:--)?\[\[[^]*?(?:\]\]|$)|--.*|\b(?:redis|server)\.p?call\s*\(\s*(["'])(\w+)\1|"[^"\n]*"?|'[^'\n]*'?/g;
const MAX_DIGESTS = 10_000;

/** Returns the first command of a script that needs the keys of all shards. */
function keyspaceCallOf(source: string, table: CommandTable): string | undefined {
  for (const [, , name] of source.matchAll(TOKEN)) {
    const row = name === undefined ? undefined : table.named(name);
    if (row === undefined) continue;
    const { keys = [], flags } = row.command;
    const usesData = flags.includes("readonly") || flags.includes("write");
    if (usesData && keys.length === 0 && policyOf(row.command, "request") !== undefined)
      return row.fullName.toUpperCase();
  }
  return undefined;
}

interface RequestRouter {
  readonly pool: ClientPool;
  readonly set: ShardSet;
  crossSlotError(subject: string): ReplyError;
}

export class PartialAnswers {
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

  /** Checks the current request, which runs on the partition. Throws a ReplyError to refuse it. */
  check(router: RequestRouter, row: Row, partition: number): void {
    const { name, refusesPartial } = router.pool.settings;
    if (router.set.shards.length === 1 || (this.#hasWarned && !refusesPartial)) return;
    const error = hasUnconfinedPatterns(router.set, router.pool.args, row, partition)
      ? router.crossSlotError("the key of SORT and the keys of its patterns")
      : this.#scriptError(router, row);
    if (error === undefined) return;
    if (refusesPartial) throw error;
    this.#hasWarned = true;
    this.log.warn(
      `Pool ${name}: a request may have got a partial answer. A proxy with 'refuse_partial: true' replies: ${error.message}`,
    );
  }

  #scriptError(
    { pool: { args, commands } }: RequestRouter,
    { command: { runs } }: Row,
  ): ReplyError | undefined {
    if (runs === undefined || args.number(2) !== 0) return undefined;
    const name =
      runs === "script"
        ? this.inspect(args.latin1(1), commands.table)
        : this.#keyspaceCalls.get(args.latin1(1).toLowerCase());
    if (name === undefined) return undefined;
    return new ReplyError(
      `ERR a script without keys runs on one shard, so its ${name} would miss the others: send ${name} outside the script, or pass a key to choose a shard`,
    );
  }
}
