// Lists the key names of all masters and databases with SCAN.
import { byteText } from "../../../base/byte-text.ts";
import type { Request } from "../../../client/command-link.ts";
import { bulkOf, itemsOf, textOf } from "../../../client/replies.ts";
import { ownershipOf } from "../../deployment.ts";
import { ownsDatabase } from "../../key-slots.ts";
import { Selection } from "../../selection.ts";
import { readDatabases, isUnserved } from "./databases.ts";
import type { LiveMasters, Master } from "./masters.ts";

const PAGE_KEYS = 1000;
/** The size of one generation of `RecentKeys`. */
const RECENT_KEYS = 8192;
const RECENT_BYTES = 1_048_576;

/** The keys of one SCAN reply. */
export interface Page {
  readonly database: number;
  readonly keys: readonly Uint8Array[];
}

/** SCAN repeats keys after a hashtable has shrunk, and then only keys close to the cursor. */
class RecentKeys {
  #current = new Set<string>();
  #previous = new Set<string>();
  #bytes = 0;

  /** Returns false if the key was added recently. */
  add(key: Uint8Array): boolean {
    const text = byteText(key);
    if (this.#current.has(text) || this.#previous.has(text)) return false;
    if (this.#current.size >= RECENT_KEYS || this.#bytes >= RECENT_BYTES)
      [this.#previous, this.#current, this.#bytes] = [this.#current, new Set(), 0];
    this.#current.add(text);
    this.#bytes += key.length;
    return true;
  }
}

export class KeyListing {
  /** The masters on which the user can see only some databases. */
  readonly partlyHidden = new Set<string>();
  /** Called for each key in a slot that its master does not own. */
  onHiddenKey: (() => void) | undefined;
  #expectedKeys = 0;
  #listedKeys = 0;

  /** @param type lists only the keys of this type */
  constructor(
    private readonly masters: LiveMasters,
    private readonly selection = new Selection(),
    private readonly type?: string,
  ) {}

  get fraction(): number {
    return Math.min(1, this.#listedKeys / Math.max(1, this.#expectedKeys));
  }

  get remainingKeys(): number {
    return Math.max(0, this.#expectedKeys - this.#listedKeys);
  }

  /**
   * Yields one page of each unfinished master at a time. Lists every selected key that exists throughout, or
   * throws an OperatorError.
   */
  async *rounds(): AsyncGenerator<readonly Page[]> {
    const scans = this.masters.all.map((master) => this.#pages(master));
    const nextRound = async (): Promise<Page[]> =>
      (await Promise.all(scans.map((scan) => scan.next()))).flatMap(({ value }) => value ?? []);
    for (let round = await nextRound(); round.length > 0;) {
      this.masters.throwIfChanged();
      const prefetched = nextRound();
      prefetched.catch(() => {}); // the consumer may stop before the next round
      yield round;
      round = await prefetched;
    }
    await this.masters.check();
  }

  async *#pages(master: Master): AsyncGenerator<Page, undefined> {
    const { keys, isComplete } = await readDatabases(master.link);
    if (!isComplete) this.partlyHidden.add(master.link.address);
    const selected = [...keys].filter(([database]) => this.selection.targetDatabase(database) !== undefined);
    for (const [, size = 0] of selected) this.#expectedKeys += size;
    for (const [database, size = 0] of selected) {
      // A node that has lost a pinned database redirects SCAN.
      if (ownsDatabase(master.shard, database) !== false) yield* this.#pagesOf(master, database);
      else for (let left = size; left > 0; left--) this.onHiddenKey?.();
    }
  }

  async *#pagesOf({ link, shard }: Master, database: number): AsyncGenerator<Page, undefined> {
    const recent = new RecentKeys();
    const { pattern } = this.selection;
    const filters: Request = [
      ...(pattern ? ["MATCH", pattern] : []),
      ...(this.type ? ["TYPE", this.type] : []),
    ];
    const owns = ownershipOf(shard);
    // A node can keep the keys of a slot that it has lost.
    const isOwned = (key: Uint8Array): boolean => {
      if (owns(database, key)) return true;
      this.onHiddenKey?.();
      return false;
    };
    let cursor = "0";
    do {
      const [reply] = await link.pipeline([["SCAN", cursor, "COUNT", PAGE_KEYS, ...filters]], database);
      if (isUnserved(reply)) await this.masters.check(); // names the migration or failover
      const [next, names] = itemsOf(link.checked("SCAN", reply));
      const keys = itemsOf(names).map(bulkOf);
      cursor = textOf(next);
      this.#listedKeys += filters.length > 0 ? PAGE_KEYS : keys.length;
      yield { database, keys: keys.filter((key) => recent.add(key) && isOwned(key)) };
    } while (cursor !== "0");
  }
}
