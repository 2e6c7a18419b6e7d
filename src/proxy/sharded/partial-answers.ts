// Refuses the requests that would see one shard although they need all. A slotmesh node checks the calls of its
// scripts itself. For other servers and earlier releases, the proxy searches the source of a script without keys.
import { coversKeyspace } from "../../commands/row.ts";
import type { CommandTable, Row } from "../../commands/table.ts";
import { digest } from "../../io/hash.ts";
import { bytesOf } from "../../resp/byte-text.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { ClientPool, ProxyClient } from "../connection/client.ts";
import type { Links, ShardSet } from "../upstream/shard-set.ts";
import { hasUnconfinedPatterns } from "./sort-patterns.ts";

/** Matches a comment, a string, or a call with a literal command name. Only the call has groups. */
const TOKEN =
  /(?:--)?\[\[[^]*?(?:\]\]|$)|--.*|\b(?:redis|server)\.p?call\s*\(\s*(["'])(\w+)\1|"[^"\n]*"?|'[^'\n]*'?/g;
const MAX_DIGESTS = 10_000;

/** Returns the first command of a script that needs the keys of all shards. */
function keyspaceCallOf(source: string, table: CommandTable): string | undefined {
  for (const [, , name] of source.matchAll(TOKEN)) {
    const row = name === undefined ? undefined : table.named(name);
    if (row !== undefined && coversKeyspace(row.command)) return row.fullName.toUpperCase();
  }
  return undefined;
}

interface RequestRouter {
  readonly client: ProxyClient;
  readonly links: Links;
  readonly pool: ClientPool;
  readonly set: ShardSet;
  crossSlotError(subject: string): ReplyError;
}

export class PartialAnswers {
  /** The result of `keyspaceCallOf` by SHA1, for the scripts that have such a call. */
  readonly #keyspaceCalls = new Map<string, string>();
  /** For a postponed request: why its shard was unreachable. */
  readonly #failures = new WeakMap<ProxyClient, ReplyError>();

  /** Remembers a script for EVALSHA. Returns its first command that needs the keys of all shards. */
  inspect(source: string, table: CommandTable): string | undefined {
    const name = keyspaceCallOf(source, table);
    if (name !== undefined && this.#keyspaceCalls.size < MAX_DIGESTS)
      this.#keyspaceCalls.set(digest("sha1", bytesOf(source)), name);
    return name;
  }

  /** Checks the current request. Returns false if it was postponed. Throws a ReplyError to refuse it. */
  admit(router: RequestRouter, row: Row, partition: number): boolean {
    const { client, links, pool, set } = router;
    if (set.shards.length === 1 || set.shards[0]!.sharding === "unchecked") return true;
    if (hasUnconfinedPatterns(set, pool.args, row, partition))
      throw router.crossSlotError("the key of SORT and the keys of its patterns");
    const link = links.writes[partition]!;
    const error = link.isOpen && link.checksScripts ? undefined : this.#scriptError(router, row);
    if (error === undefined) return true;
    const failure = link.isOpen ? error : this.#failures.get(client);
    this.#failures.delete(client);
    if (failure !== undefined) throw failure;
    // Only the handshake shows whether the shard checks the script itself.
    client.loop.postponeUntil(
      link.untilOpen().catch((reason: ReplyError) => this.#failures.set(client, reason)),
    );
    return false;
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
      `ERR a script without keys runs on one shard, so its ${name} would miss the others: send ${name} outside the script, pass a key to choose a shard, or set 'refuse_partial: false'`,
    );
  }
}
