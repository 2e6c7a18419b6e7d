// What the clients did and saw. Each hash tag of database 0, and each pinned database, has its own history.

/** `rejected` means that the server replied with an error, and `unknown` that no reply arrived. */
export type Outcome = "acknowledged" | "rejected" | "unknown";

/** One write. Its ID is unique in its database, and is part of the data that it writes. */
export interface Write {
  readonly id: number;
  readonly sentAtMs: number;
  outcome: Outcome;
  /** The connection of a write that got no reply. */
  connection?: { readonly closeSeenAtMs: number };
  /** The machine that acknowledged the write, and when the client saw that. */
  acknowledgement?: { readonly host: string; readonly atMs: number };
  /** The number in the reply: the new length of a list, or the new value of a counter. */
  result?: number;
}

/** A key, hash field or JSON member that is written once and possibly deleted afterwards. */
export interface KeyHistory {
  readonly set: Write;
  /** The time to live in milliseconds, if the key has one. */
  readonly ttlMs: number | undefined;
  /** Sent only after `set` was acknowledged. */
  deletion?: Write;
}

/** A read of a list or a JSON array from a master. */
export interface ListRead {
  readonly ids: readonly number[];
  /** The greatest length that an append had returned when the read was sent. */
  readonly acknowledgedLength: number;
  /** True if a replica had been elected in place of that master when the read was sent. */
  readonly isFromReplacedMaster: boolean;
}

/** A read of all acknowledged items of a filter from a master. */
export interface FilterRead {
  readonly missingIds: readonly number[];
  readonly isFromReplacedMaster: boolean;
}

export type Sample = readonly [timeMs: number, value: number];

/** The source and the destination of a compaction rule at one instant (see series.ts). */
export interface SeriesPair {
  readonly samples: readonly Sample[];
  /** Undefined if the destination does not exist. */
  readonly sums: readonly Sample[] | undefined;
}

/** A selection of both series by their label. `missingIds` are samples that were acknowledged before it was sent. */
export interface SeriesRead extends SeriesPair, FilterRead {
  /** The keys in the reply. */
  readonly keys: readonly string[];
  /** True if a node may have restarted with only one of the two series. */
  readonly mayLackMovedKeys: boolean;
}

/** The two accounts of a hash tag and their ledger, read in one transaction. */
export interface Balances {
  readonly from: number;
  readonly to: number;
  readonly ledgerLength: number;
}

/** In a pinned database, these keys and those that end in an odd ID have no hash tag. */
const UNTAGGED = /^(from|to|ledger|queue|members|sums)$|[13579]$/;

export class TagHistory {
  readonly appends: Write[] = [];
  readonly reads: ListRead[] = [];
  readonly increments: Write[] = [];
  /** The keys by the ID of their SET. */
  readonly keys = new Map<number, KeyHistory>();
  /** The fields of the hash by the ID of their HSETEX. */
  readonly fields = new Map<number, KeyHistory>();
  /** Each transfer moves 1 between the accounts and appends its ID to the ledger. */
  readonly transfers: Write[] = [];
  /** The transfers under WATCH, each with the length of the ledger that the client read after WATCH. */
  readonly watchedLengths = new Map<Write, number>();
  /** Balances read from masters and from replicas. */
  readonly balances: Balances[] = [];
  readonly pushes: Write[] = [];
  /** Blocking pops from the queue. The result is the ID of the push, or undefined after a timeout. */
  readonly pops: Write[] = [];
  /** Each job is pushed to a list of its own, whose only consumer has closed while it was blocked. */
  readonly jobs: Write[] = [];
  /** Each entry appends its ID to the array in the JSON document, and increments the number in it. */
  readonly entries: Write[] = [];
  readonly entryReads: ListRead[] = [];
  /** The members of a second JSON document by the ID of their JSON.MERGE. */
  readonly members = new Map<number, KeyHistory>();
  /** The elements of a vector set by the ID of their VADD. The attributes are the value. */
  readonly vectors = new Map<number, KeyHistory>();
  /** Additions to the Bloom filter. The result is 0 for a false positive. */
  readonly additions: Write[] = [];
  readonly filterReads: FilterRead[] = [];
  /** Insertions into the cuckoo filter. */
  readonly insertions: Write[] = [];
  readonly cuckooReads: FilterRead[] = [];
  /** Samples for the source of a compaction rule. */
  readonly samples: Write[] = [];
  readonly seriesReads: SeriesRead[] = [];
  /** The documents of the search indexes, by the ID of the write that created them. */
  readonly indexed = new Map<number, KeyHistory>();
  /** From this time on, acknowledged writes may be lost (see losses.ts). */
  mayLoseFromMs = Infinity;
  /** True if a fault interrupted a key-by-key migration of the slot. */
  wasInterrupted = false;
  /** When all replicas had the result of the slot's last key-by-key migration. Infinity while one is running. */
  keyMigrationEndedAtMs = 0;
  /** The nodes that have restarted from files with only some keys of a key-by-key migration (see moved-keys.ts). */
  readonly nodesLackingMovedKeys = new Set<string>();
  /** True once such a node has been the only master of its shard. */
  mayLackMovedKeys = false;
  /** The clients leave the keys alone until this time. */
  usedFromMs = 0;

  constructor(
    readonly tag: string,
    readonly slot: number,
    readonly database = 0,
  ) {}

  get isPinned(): boolean {
    return this.database !== 0;
  }

  /** True if no acknowledged write may be lost. */
  get isDurable(): boolean {
    return this.mayLoseFromMs === Infinity;
  }

  key(name: string | number): string {
    return this.isPinned && UNTAGGED.test(String(name)) ? `${this.tag}:${name}` : `{${this.tag}}:${name}`;
  }

  get writes(): Write[] {
    const keys = [this.keys, this.fields, this.members, this.vectors, this.indexed]
      .flatMap((values) => Array.from(values.values()))
      .flatMap(({ set, deletion }) => (deletion ? [set, deletion] : [set]));
    const { appends, increments, transfers, pushes, pops, jobs, entries, additions } = this;
    const others = [appends, increments, transfers, pushes, pops, jobs, entries, additions];
    return [keys, ...others, this.insertions, this.samples].flat();
  }
}

/** Keys, hash fields, JSON members or vectors by ID. Without an expiry, `ttlMs` is -1. */
export type StoredValues = ReadonlyMap<number, { readonly value: string; readonly ttlMs: number }>;

export interface Document {
  readonly entries: readonly number[];
  readonly count: number;
}

export const EMPTY_DOCUMENT: Document = { entries: [], count: 0 };

/** The added items that a filter reports as present, and its count of items. */
export interface FilterState {
  readonly ids: readonly number[];
  readonly count: number;
}

/** The data of one hash tag after the faults have ended. */
export interface FinalState {
  readonly list: readonly number[];
  readonly counter: number;
  readonly keys: StoredValues;
  readonly fields: StoredValues;
  readonly from: number;
  readonly to: number;
  readonly ledger: readonly number[];
  readonly queue: readonly number[];
  readonly jobs: readonly number[];
  readonly document: Document;
  readonly members: StoredValues;
  readonly vectors: StoredValues;
  readonly filter: FilterState;
  readonly cuckoo: FilterState;
  readonly series: SeriesPair;
}

export const acknowledged = (writes: readonly Write[]): Write[] =>
  writes.filter(({ outcome }) => outcome === "acknowledged");

/** A key with a time to live of at most this expires during the run. Other keys outlive the run. */
export const SHORT_TTL_MS = 500;

/** Returns the value of the key with this ID. A few values are large enough to fill a send buffer. */
export const valueOf = (id: number): string => `${id},`.repeat(id % 97 === 0 ? 6000 : 1 + (id % 7));
