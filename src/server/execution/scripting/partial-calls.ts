// Refuses the commands of a script that would see this node's keys, although its client expects those of all shards.
// This applies only to the connections that are marked as sharded (resp/sharded-connection.ts).
import { readOptions } from "../../../commands/generic/scan.ts";
import { findKeys } from "../../../commands/getkeys.ts";
import { KeyPositions } from "../../../commands/key-finders.ts";
import { coversKeyspace } from "../../../commands/row.ts";
import { hasFixedSlot, readPattern } from "../../../commands/sort/pattern.ts";
import { readSort } from "../../../commands/sort/request.ts";
import type { Row } from "../../../commands/table.ts";
import { ReplyError } from "../../../resp/errors.ts";
import type { ClientConnection } from "../../connections/client.ts";
import type { Parts } from "../parts.ts";
import type { Router } from "../router.ts";

interface PartialCallParts extends Parts<"args" | "config" | "keys" | "table"> {
  readonly router: Router;
}

const FOREIGN_KEY =
  "ERR a script runs on one shard, and this key may belong to another: pass the key in KEYS";

const isSort = ({ fullName }: Row): boolean => fullName === "sort" || fullName === "sort_ro";
const isInfo = ({ fullName }: Row): boolean => fullName === "info";

export class PartialCalls {
  /** By command id: 1 if the command can use keys that it does not name. */
  readonly #isSuspect: Uint8Array;
  readonly #found = new KeyPositions();
  /** On an independent shard, `#groupOf` each key that the running script has declared. */
  #declared: ReadonlySet<string | number> | undefined;

  constructor(private readonly parts: PartialCallParts) {
    this.#isSuspect = Uint8Array.from(parts.table.rows, (row) =>
      coversKeyspace(row.command) || row.command.coversCluster === true || isSort(row) || isInfo(row) ? 1 : 0,
    );
  }

  /** Call while the argv table has the script's request. */
  begin(client: ClientConnection, keysAt: number, keyCount: number): void {
    const isIndependent = client.sharding === "tag" || client.sharding === "key";
    this.#declared = isIndependent
      ? new Set(Array.from({ length: keyCount }, (_, i) => this.#groupOf(client, keysAt + i)))
      : undefined;
  }

  /** Returns a value that two keys share only if the proxy assigns them to the same shard. */
  #groupOf({ sharding }: ClientConnection, index: number): string | number {
    const { args, keys } = this.parts;
    return sharding === "tag" ? keys.slotOf(args.at(index)) : args.latin1(index);
  }

  /** An independent shard does not know which keys are its own, except for those by which the script was routed. */
  #hasForeignKey(client: ClientConnection, id: number): boolean {
    const [declared, found] = [this.#declared, this.#found];
    if (declared === undefined) return false;
    findKeys(this.parts.table, id, this.parts.args, found);
    for (let n = 0; n < found.count; n++)
      if (!found.flags(n).includes("not_key") && !declared.has(this.#groupOf(client, found.position(n))))
        return true;
    return false;
  }

  /**
   * Returns the error for the command in the argv table, or undefined if its answer is whole.
   * @param scriptSlot the slot of the script's keys
   */
  refusal(client: ClientConnection, id: number, scriptSlot: number): string | undefined {
    const { sharding } = client;
    if (this.#hasForeignKey(client, id)) return FOREIGN_KEY;
    if (sharding === undefined || sharding === "unchecked" || this.#isSuspect[id] === 0) return undefined;
    const { args, keys, router, table } = this.parts;
    const row = table.rows[id]!;
    if (sharding === "slot" && this.#isWholeInCluster(client, row)) return undefined;
    const isConfined = (index: number | undefined): boolean => {
      if (index === undefined || !hasFixedSlot(args.bytes(index))) return false;
      const slot = keys.slotOf(args.at(index));
      return sharding === "slot" ? router.serves(0, slot) : sharding === "tag" && slot === scriptSlot;
    };
    if (this.#patternsOf(row).every(isConfined)) return undefined;
    const name = row.fullName.toUpperCase();
    const remedy = isSort(row) ? "give its patterns the hash tag of its key" : "send it outside the script";
    const alternative =
      sharding === "slot" && row.command.usesDatabase === true ? ", or use a pinned database" : "";
    return `ERR a script runs on one shard, so its ${name} would miss the others: ${remedy}${alternative}`;
  }

  /** In a cluster, SORT, SWAPDB and the search commands refuse partial answers themselves. */
  #isWholeInCluster(client: ClientConnection, row: Row): boolean {
    const { id, command } = row;
    const { router } = this.parts;
    const isPinned = isInfo(row) ? client.database !== 0 : router.pinnedSlot(id, client) !== undefined;
    const checksItself = !(coversKeyspace(command) || isInfo(row)) || command.name === "swapdb";
    return checksItself || isPinned || router.authority?.hasAllKeys !== false;
  }

  /** Returns the argument index of each pattern that selects keys. Undefined stands for all keys. */
  #patternsOf(row: Row): readonly (number | undefined)[] {
    const { args } = this.parts;
    // Scripts call INFO without a section to read the version.
    if (isInfo(row))
      return Array.from({ length: args.count }, (_, i) => args.is(i, "KEYSPACE")).includes(true)
        ? [undefined]
        : [];
    try {
      if (row.fullName === "scan") return [readOptions(args).patternAt];
      if (!isSort(row)) return [row.fullName === "keys" ? 1 : undefined];
      const indexes: number[] = [];
      readSort(args, row.command.flags.includes("write"), (_, index) => indexes.push(index));
      return indexes.filter((index) => typeof readPattern(args, index) === "object");
    } catch (error) {
      if (error instanceof ReplyError) return []; // the command replies with the error
      throw error;
    }
  }
}
