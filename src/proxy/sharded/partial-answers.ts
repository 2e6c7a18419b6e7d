// Refuses the requests that would see one shard although they need all. A slotmesh node checks the calls of its
// scripts itself. For other servers, the proxy searches the script's source.
import { bytesOf } from "../../base/byte-text.ts";
import type { CommandTable, Row } from "../../commands/table.ts";
import { digest } from "../../io/hash.ts";
import { NO_SCRIPT, ReplyError } from "../../resp/errors.ts";
import type { ClientPool, ProxyClient } from "../connection/client.ts";
import { RecentValues } from "../upstream/recent-values.ts";
import type { Links, ShardSet } from "../upstream/shard-set.ts";
import { callsOf, keyOf, type ScriptCalls } from "./script-source.ts";
import { hasUnconfinedPatterns } from "./sort-patterns.ts";

/** The limit for the scripts that have been loaded or named by SHA1, and again for the others. */
const MAX_DIGESTS = 10_000;
const FOREIGN_KEY = new ReplyError(
  "ERR a script runs on one shard, and this one uses a key of another: pass each key in KEYS with a common hash tag",
);

interface RequestRouter {
  readonly client: ProxyClient;
  readonly links: Links;
  readonly pool: ClientPool;
  readonly set: ShardSet;
  crossSlotError(subject: string): ReplyError;
}

export const needsChecks = ({ shards }: ShardSet): boolean =>
  shards.length !== 1 && shards[0]!.sharding !== "unchecked";

export class PartialAnswers {
  /** These are separate, so that an application that generates scripts for EVAL does not displace the others. */
  readonly #named = this.#createCache();
  readonly #evaluated = this.#createCache();
  /** True once a script with a call that can need another shard has been dropped. */
  #hasDroppedCalls = false;
  /** For a postponed request: why its shard was unreachable. */
  readonly #failures = new WeakMap<ProxyClient, ReplyError>();

  /** Returns a cache for the results of `callsOf` by SHA1. */
  #createCache(): RecentValues<ScriptCalls> {
    const onDropped = (dropped: readonly ScriptCalls[]): void => {
      this.#hasDroppedCalls ||= dropped.some(
        ({ keyspaceCall, keyExpressions }) => keyspaceCall !== undefined || keyExpressions.length > 0,
      );
    };
    return new RecentValues(MAX_DIGESTS, () => 1, onDropped);
  }

  /** Remembers a script for EVALSHA. Returns its calls that can need another shard. */
  inspect(source: string, table: CommandTable, scripts = this.#named): ScriptCalls {
    const calls = callsOf(source, table);
    scripts.set(digest("sha1", bytesOf(source)), calls);
    return calls;
  }

  #recall(name: string): ScriptCalls | undefined {
    const calls = this.#named.get(name) ?? this.#evaluated.get(name);
    if (calls !== undefined) this.#named.set(name, calls);
    return calls;
  }

  /** True if the client must send the script again, because the proxy may have dropped the result of its check. */
  needsSource(name: string): boolean {
    return this.#hasDroppedCalls && this.#recall(name) === undefined;
  }

  /** Checks the current request. Returns false if it was postponed. Throws a ReplyError to refuse it. */
  admit(router: RequestRouter, row: Row, partition: number): boolean {
    const { client, links, pool, set } = router;
    if (!needsChecks(set)) return true;
    if (hasUnconfinedPatterns(set, pool.args, row, partition))
      throw router.crossSlotError("the key of SORT and the keys of its patterns");
    const link = links.writes[partition]!;
    const error = link.isOpen && link.checksScripts ? undefined : this.#scriptError(router, row, partition);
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
    { pool: { args, commands }, set }: RequestRouter,
    { command: { runs } }: Row,
    partition: number,
  ): ReplyError | undefined {
    // The nodes of every cluster refuse the keys of other shards.
    const isIndependent = set.slots === undefined;
    if (runs === undefined || (!isIndependent && args.number(2) !== 0)) return undefined;
    const text = runs === "script" ? args.latin1(1) : args.latin1(1).toLowerCase();
    const calls =
      runs === "script" ? this.inspect(text, commands.table, this.#evaluated) : this.#recall(text);
    if (calls === undefined) return runs === "digest" && this.needsSource(text) ? NO_SCRIPT : undefined;
    const { keyspaceCall: name, keyExpressions } = calls;
    if (name !== undefined && args.number(2) === 0)
      return new ReplyError(
        `ERR a script without keys runs on one shard, so its ${name} would miss the others: send ${name} outside the script, or pass a key to choose a shard`,
      );
    const isForeign = (expression: string): boolean => {
      const key = keyOf(expression, args);
      return key !== undefined && set.partitionOf(bytesOf(key), 0, key.length) !== partition;
    };
    return isIndependent && keyExpressions.some(isForeign) ? FOREIGN_KEY : undefined;
  }
}
