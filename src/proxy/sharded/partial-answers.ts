// Refuses the requests that would see one shard although they need all. A slotmesh node checks the calls of its
// scripts itself. For other servers and earlier releases, the proxy searches the script's source.
import type { CommandTable, Row } from "../../commands/table.ts";
import { digest } from "../../io/hash.ts";
import { bytesOf } from "../../resp/byte-text.ts";
import { NO_SCRIPT, ReplyError } from "../../resp/errors.ts";
import type { ClientPool, ProxyClient } from "../connection/client.ts";
import type { Links, ShardSet } from "../upstream/shard-set.ts";
import { callsOf, keyOf, type ScriptCalls } from "./script-source.ts";
import { hasUnconfinedPatterns } from "./sort-patterns.ts";

const MAX_DIGESTS = 10_000;
const FOREIGN_KEY = new ReplyError(
  "ERR a script runs on one shard, and this one uses a key of another: pass each key in KEYS with a common hash tag, or set 'refuse_partial: false'",
);

interface RequestRouter {
  readonly client: ProxyClient;
  readonly links: Links;
  readonly pool: ClientPool;
  readonly set: ShardSet;
  crossSlotError(subject: string): ReplyError;
}

export class PartialAnswers {
  /** The result of `callsOf` by SHA1, least recently used first. */
  readonly #calls = new Map<string, ScriptCalls>();
  /** True once `#calls` has dropped a script with such calls. An unknown script must then be sent again. */
  #hasDroppedCalls = false;
  /** For a postponed request: why its shard was unreachable. */
  readonly #failures = new WeakMap<ProxyClient, ReplyError>();

  /** Remembers a script for EVALSHA. Returns its calls that can need another shard. */
  inspect(source: string, table: CommandTable): ScriptCalls {
    const calls = callsOf(source, table);
    this.#remember(digest("sha1", bytesOf(source)), calls);
    return calls;
  }

  #remember(name: string, calls: ScriptCalls): void {
    this.#calls.delete(name);
    this.#calls.set(name, calls);
    if (this.#calls.size <= MAX_DIGESTS) return;
    const [oldest, { keyspaceCall, keyExpressions }] = this.#calls.entries().next().value!;
    this.#calls.delete(oldest);
    this.#hasDroppedCalls ||= keyspaceCall !== undefined || keyExpressions.length > 0;
  }

  #recall(name: string): ScriptCalls | undefined {
    const calls = this.#calls.get(name);
    if (calls !== undefined) this.#remember(name, calls);
    return calls;
  }

  /** Checks the current request. Returns false if it was postponed. Throws a ReplyError to refuse it. */
  admit(router: RequestRouter, row: Row, partition: number): boolean {
    const { client, links, pool, set } = router;
    if (set.shards.length === 1 || set.shards[0]!.sharding === "unchecked") return true;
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
    const calls =
      runs === "script"
        ? this.inspect(args.latin1(1), commands.table)
        : this.#recall(args.latin1(1).toLowerCase());
    if (calls === undefined) return runs === "digest" && this.#hasDroppedCalls ? NO_SCRIPT : undefined;
    const { keyspaceCall: name, keyExpressions } = calls;
    if (name !== undefined && args.number(2) === 0)
      return new ReplyError(
        `ERR a script without keys runs on one shard, so its ${name} would miss the others: send ${name} outside the script, pass a key to choose a shard, or set 'refuse_partial: false'`,
      );
    const isForeign = (expression: string): boolean => {
      const key = keyOf(expression, args);
      return key !== undefined && set.partitionOf(bytesOf(key), 0, key.length) !== partition;
    };
    return isIndependent && keyExpressions.some(isForeign) ? FOREIGN_KEY : undefined;
  }
}
