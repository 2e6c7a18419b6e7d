// The replies of the masters to INFO, and their totals. A total is omitted unless every master has contributed.
import { PINNED_DATABASES_FIELD, pinnedSlotOf } from "../../../engine/pinned-slots.ts";
import { SharedQuery } from "../../../io/shared-query.ts";
import { encodeRequest } from "../../../resp/encode.ts";
import {
  attributesIn,
  type Field,
  humanBytes,
  type Info,
  infoFields,
  numberedIn,
  numberIn,
} from "../../../resp/info-fields.ts";
import type { ShardSet } from "../shard-set.ts";
import type { ProxyShard } from "../shard.ts";
import { currentMasters, query } from "./queries.ts";
import { evictionPolicyOf, memoryLimitOf, sumOf, type Values } from "./settings.ts";

/** Client libraries wait for INFO whenever they connect. */
const TIMEOUT_MS = 500;
const INFO = encodeRequest(["INFO"]);
const SIZES = ["used_memory", "used_memory_rss", "used_memory_peak"];

/** Concurrent clients share a query, so a wave of connections costs the masters little. */
const queries = new WeakMap<ShardSet, SharedQuery<MasterInfos>>();

/** Returns the master of a pinned database, or undefined for a database that is sharded by key. */
export function ownerOfDatabase({ slots }: ShardSet, database: number): ProxyShard | undefined {
  const slot = pinnedSlotOf(database);
  return slot === undefined ? undefined : slots?.masterOf(slot);
}

export const isPinnedIn = ({ redirects }: ShardSet, database: number): boolean =>
  database > 0 && database <= (redirects?.pinning.highest ?? 0);

export class MasterInfos {
  private constructor(
    private readonly set: ShardSet,
    private readonly infos: ReadonlyMap<ProxyShard, Info | undefined>,
  ) {}

  /** Never rejects. */
  static read(set: ShardSet): Promise<MasterInfos> {
    const shared = queries.getOrInsertComputed(
      set,
      () => new SharedQuery(() => MasterInfos.#queryMasters(set)),
    );
    return shared.run();
  }

  static async #queryMasters(set: ShardSet): Promise<MasterInfos> {
    const entries = (await currentMasters(set)).map(async (master) => {
      // Without a slot map, the shards are the seed nodes, which may be replicas or only some of the masters.
      const reply = set.isLocated && (await query(master, INFO, TIMEOUT_MS).catch(() => undefined));
      const info = typeof reply === "string" ? infoFields(reply) : undefined;
      // A master that is loading reports only the keys that it has read so far.
      return [master, info?.get("loading") === "1" ? undefined : info] as const;
    });
    return new MasterInfos(set, new Map(await Promise.all(entries)));
  }

  get missingCount(): number {
    return [...this.infos.values()].filter((info) => info === undefined).length;
  }

  sums(...names: readonly string[]): Field[] {
    return names.flatMap((name) => {
      const values = this.#valuesOf(name);
      return optional(name, sumOf(values)?.toFixed(/\.(\d{1,9})$/.exec(values[0]!)?.[1]!.length));
    });
  }

  memory(): Field[] {
    const sizes = SIZES.map((name) => sumOf(this.#valuesOf(name)));
    const [used, resident] = sizes;
    // The masters have copies of the same libraries. NaN if a master is missing.
    const libraries = Math.max(...this.#valuesOf("number_of_libraries").map(Number));
    return [
      ...SIZES.flatMap((name, i) => sizeFields(name, sizes[i])),
      ...sizeFields("maxmemory", memoryLimitOf(this.#valuesOf("maxmemory"))),
      ...optional("maxmemory_policy", evictionPolicyOf(this.#valuesOf("maxmemory_policy"))),
      ...optional("mem_fragmentation_ratio", used && resident && (resident / used).toFixed(2)),
      ...optional("number_of_libraries", libraries >= 0 ? libraries : undefined),
    ];
  }

  /** Complete only if no master is missing. */
  keyspace(): Field[] {
    const all = [...this.infos.values()];
    const databases = new Set(all.flatMap((info) => [...numberedIn(info, "db").keys()]));
    const isPinned = all.some((info) => info?.has(PINNED_DATABASES_FIELD));
    return [...databases]
      .toSorted((a, b) => a - b)
      .flatMap((database) => {
        // The former owner of a pinned database may still list it.
        const owner = isPinned ? ownerOfDatabase(this.set, database) : undefined;
        return databaseFields(`db${database}`, owner === undefined ? all : [this.infos.get(owner)]);
      });
  }

  #valuesOf(name: string): Values {
    return Array.from(this.infos.values(), (info) => info?.get(name));
  }
}

const optional = (name: string, value: Field[1] | undefined): Field[] =>
  value === undefined ? [] : [[name, value]];

const sizeFields = (name: string, bytes: number | undefined): Field[] =>
  bytes === undefined ? [] : [...optional(name, bytes), [`${name}_human`, humanBytes(bytes)]];

function databaseFields(name: string, infos: readonly (Info | undefined)[]): Field[] {
  let [keys, expires, ttlMs] = [0, 0, 0];
  for (const info of infos) {
    if (info === undefined) return [];
    const part = attributesIn(info, name);
    keys += numberIn(part, "keys");
    expires += numberIn(part, "expires");
    ttlMs += numberIn(part, "expires") * numberIn(part, "avg_ttl");
  }
  return keys === 0 ? [] : [[name, { keys, expires, avg_ttl: expires && Math.round(ttlMs / expires) }]];
}
