// The ticket with which a bound connection's state reaches the next owner of its database. It is JSON with one
// character per byte. Any client can send a ticket, so it grants no permission.
import type { SubscriptionKind } from "../../../commands/client.ts";
import { ReplyError } from "../../../resp/errors.ts";
import type { SavedWatch } from "../../execution/watches.ts";

export type Subscription = readonly [kind: SubscriptionKind, name: string];

export interface Ticket {
  readonly database: number;
  /** The id of the handover. Empty after an unplanned transfer. */
  readonly handover: string;
  /** The last delivered number of each stream. Null if the former owner has numbered no messages. */
  readonly positions: readonly (readonly [stream: string, number: number])[] | null;
  readonly subscriptions: readonly Subscription[];
  /** Null if a watched key may have changed. */
  readonly watches: readonly SavedWatch[] | null;
}

export const SUBSCRIBE_COMMANDS = {
  channel: "subscribe",
  pattern: "psubscribe",
  shard: "ssubscribe",
} as const;

export const cannotResume = (cause: string): ReplyError => new ReplyError(`ERR cannot resume: ${cause}`);

type Check = (value: unknown) => boolean;

const isByteText: Check = (value) => typeof value === "string" && !/[\u0100-\uffff]/.test(value);
const isKind: Check = (value) => typeof value === "string" && Object.hasOwn(SUBSCRIBE_COMMANDS, value);
const arePairs = (list: unknown, isFirst: Check, isSecond: Check): boolean =>
  Array.isArray(list) && list.every((pair) => Array.isArray(pair) && isFirst(pair[0]) && isSecond(pair[1]));

/** Throws a ReplyError if the ticket is malformed or belongs to another database. */
export function parseTicket(text: string, database: number): Ticket {
  let ticket: Ticket | null;
  try {
    ticket = JSON.parse(text) as Ticket | null;
  } catch {
    ticket = null;
  }
  if (ticket === null || !isWellFormed(ticket)) throw cannotResume("the ticket is malformed");
  if (ticket.database !== database) throw cannotResume("the ticket belongs to another database");
  return ticket;
}

const isWellFormed = ({ handover, positions, subscriptions, watches }: Ticket): boolean =>
  isByteText(handover) &&
  (positions === null || arePairs(positions, isByteText, Number.isSafeInteger)) &&
  (watches === null || arePairs(watches, isByteText, (existed) => typeof existed === "boolean")) &&
  arePairs(subscriptions, isKind, isByteText) &&
  new Set(subscriptions.map(([kind, name]) => `${kind} ${name}`)).size === subscriptions.length;
