// What the clients did and saw. Each hash tag is in its own slot and has its own history.

/** `rejected` means that the server replied with an error, and `unknown` that no reply arrived. */
export type Outcome = "acknowledged" | "rejected" | "unknown";

/** One write. Its ID is unique, and is part of the data that it writes. */
export interface Write {
  readonly id: number;
  readonly sentAtMs: number;
  outcome: Outcome;
  /** The connection of a write that got no reply. */
  connection?: { readonly closeSeenAtMs: number };
  /** The number in the reply: the new length of a list, or the new value of a counter. */
  result?: number;
}

/** A key or hash field that is written once and possibly deleted afterwards. */
export interface KeyHistory {
  readonly set: Write;
  /** The time to live in milliseconds, if the key has one. */
  readonly ttlMs: number | undefined;
  /** Sent only after `set` was acknowledged. */
  deletion?: Write;
}

/** A read of the list from a master. */
export interface ListRead {
  readonly ids: readonly number[];
  /** The greatest length that an append had returned when the read was sent. */
  readonly acknowledgedLength: number;
  /** True if a replica had been elected in place of that master when the read was sent. */
  readonly isFromReplacedMaster: boolean;
}

/** The two accounts of a hash tag and their ledger, read in one transaction. */
export interface Balances {
  readonly from: number;
  readonly to: number;
  readonly ledgerLength: number;
}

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
  /** Balances read from masters and from replicas. */
  readonly balances: Balances[] = [];
  readonly pushes: Write[] = [];
  /** Blocking pops from the queue. The result is the ID of the push, or undefined after a timeout. */
  readonly pops: Write[] = [];
  /** Each job is pushed to a list of its own, whose only consumer has closed while it was blocked. */
  readonly jobs: Write[] = [];
  /** True if a fault interrupted a key-by-key migration of the slot. */
  wasInterrupted = false;
  /** When all replicas had the result of the slot's last key-by-key migration. Infinity while one is running. */
  keyMigrationEndedAtMs = 0;

  constructor(
    readonly tag: string,
    readonly slot: number,
  ) {}

  key(name: string | number): string {
    return `{${this.tag}}:${name}`;
  }

  get writes(): Write[] {
    const keys = [...this.keys.values(), ...this.fields.values()].flatMap(({ set, deletion }) =>
      deletion ? [set, deletion] : [set],
    );
    return [this.appends, this.increments, keys, this.transfers, this.pushes, this.pops, this.jobs].flat();
  }
}

/** Keys or hash fields by ID. Without an expiry, `ttlMs` is -1. */
export type StoredValues = ReadonlyMap<number, { readonly value: string; readonly ttlMs: number }>;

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
}

/** A key with a time to live of at most this expires during the run. Other keys outlive the run. */
export const SHORT_TTL_MS = 500;

/** Returns the value of the key with this ID. A few values are large enough to fill a send buffer. */
export const valueOf = (id: number): string => `${id},`.repeat(id % 97 === 0 ? 6000 : 1 + (id % 7));
