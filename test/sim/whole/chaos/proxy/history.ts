// What the proxy's clients did and saw in one database, and what happened to that database meanwhile.
import type { Outcome } from "../history.ts";

/** Without a fault, a reply or a message takes at most this long, also during a move. */
export const MAX_DELAY_MS = 500;
/** On database 0, the proxy must replace a silent feed, or close its subscribers, within this time. */
export const MAX_SILENT_FEED_MS = 5000;
/** A rebooted machine resets an idle connection only at the proxy's next PING, which follows within 2 s. */
export const MAX_HALF_OPEN_MS = 2000 + MAX_DELAY_MS;
export const POP_TIMEOUT_MS = 200;

export interface Interval {
  readonly fromMs: number;
  toMs: number;
}

/** One request or transaction, from sending it until its reply or the end of its connection. */
export interface Operation extends Interval {
  /** IDs increase in the order of sending. An operation writes and publishes its own ID. */
  readonly id: number;
  readonly connection: number;
  /** The names of the commands. */
  readonly name: string;
  /** How many times the operation appends its ID to the journal, which is a list. */
  readonly appends?: number;
  readonly publishes?: boolean;
  /** Messages with the same round are published on all nodes at once, so they do not depend on the cluster bus. */
  readonly round?: number;
  readonly queue?: "push" | "pop";
  /** The length of the journal that the client read after WATCH. */
  readonly watchedLength?: number;
  /** True if the client closed without waiting for the reply. */
  isAbandoned?: boolean;
  outcome: Outcome;
  /** The first error in the replies. */
  error?: string;
  /** The new length of the journal, or the popped ID. */
  result?: number;
}

/** Lasts from the reply to SUBSCRIBE until the client sends UNSUBSCRIBE or the connection closes. */
export interface Subscription extends Interval {
  readonly connection: number;
  readonly messages: { readonly id: number; readonly atMs: number }[];
  /** True if the reply to UNSUBSCRIBE arrived. */
  isUnsubscribed: boolean;
}

/** A finished listing of keys or members that were written before the faults. */
export interface Survey extends Interval {
  readonly name: string;
  readonly missingCount: number;
}

export class ProxyHistory {
  readonly surveys: Survey[] = [];
  readonly operations: Operation[] = [];
  readonly subscriptions: Subscription[] = [];
  /** The connections that the proxy closed. */
  readonly closes: { readonly connection: number; readonly atMs: number }[] = [];
  /** When the owner's shard or the path to it had a fault, or the owner did not serve a direct client. */
  readonly disturbances: Interval[] = [];
  /** When the master of the owner's shard was being replaced or restarted. */
  readonly takeovers: Interval[] = [];
  /** When a machine of the owner's shard lost power. */
  readonly powerLosses: Interval[] = [];
  /** When the slot changed its owner while a node was starting, or a fault could delay the cluster bus. */
  readonly movesWithSlowPeer: Interval[] = [];
  /** When the owner's shard had two masters. */
  readonly splits: Interval[] = [];

  constructor(readonly isPinned: boolean) {}
}

export const overlaps = (intervals: readonly Interval[], fromMs: number, toMs: number): boolean =>
  intervals.some((interval) => interval.fromMs <= toMs && fromMs <= interval.toMs);

export const labelOf = ({ id, name, connection, fromMs }: Operation): string =>
  `#${id} (${name}, sent by c${connection} at ${fromMs.toFixed(1)})`;
