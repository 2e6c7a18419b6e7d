// ACL LOG: the latest denied requests and failed authentications.
import { bytesOf, byteText } from "../base/byte-text.ts";

export type DenialContext = "toplevel" | "multi" | "lua";

export interface DenialEvent {
  readonly reason: "command" | "key" | "channel" | "database" | "auth" | "tls-cert";
  readonly context: DenialContext;
  /** The command, key, channel or database. */
  readonly object: string;
  readonly username: string;
  readonly atMs: number;
  /** The same time on the monotonic clock. */
  readonly steadyAtMs: number;
  /** The client's line of CLIENT LIST. */
  readonly clientInfo: string;
}

export interface DenialEntry extends DenialEvent {
  readonly count: number;
  readonly id: number;
  readonly createdAtMs: number;
}

/** Names are cut to this length, so that a client without permissions cannot fill the memory. */
export const MAX_LOGGED_NAME_BYTES = 16_384;

/** An event is counted in an existing entry if that entry is this recent, in time and in position. */
const MERGE_WITHIN_MS = 60_000;
const MERGE_WITHIN_ENTRIES = 10;

export class DenialLog {
  /** `acllog-max-len`. A lower value takes effect with the next new entry. */
  maxLength = 128;
  /** All events since the start. As in Redis, neither ACL LOG RESET nor CONFIG RESETSTAT resets them. */
  readonly totals: Record<DenialEvent["reason"], number> = {
    auth: 0,
    command: 0,
    key: 0,
    channel: 0,
    database: 0,
    "tls-cert": 0,
  };
  /** Oldest first. */
  #entries: DenialEntry[] = [];
  #nextId = 0;

  add({ username, clientInfo, ...rest }: DenialEvent): void {
    const event = { ...rest, username: truncated(username), clientInfo: truncated(clientInfo) };
    this.totals[event.reason]++;
    const entries = this.#entries;
    const previous = entries.slice(-MERGE_WITHIN_ENTRIES).findLast((entry) => isRepetition(entry, event));
    const { id, createdAtMs, count } = previous ?? { id: this.#nextId++, createdAtMs: event.atMs, count: 0 };
    entries.push({ ...event, id, createdAtMs, count: count + 1 });
    if (previous !== undefined) entries.splice(entries.lastIndexOf(previous), 1);
    else if (entries.length > this.maxLength) entries.splice(0, entries.length - this.maxLength);
  }

  /** Returns up to `count` entries, newest first. */
  newest(count: number): readonly DenialEntry[] {
    return count > 0 ? this.#entries.slice(-count).toReversed() : [];
  }

  reset(): void {
    this.#entries = [];
  }
}

/** Returns a copy, because a slice would keep the whole original string in memory. */
const truncated = (text: string): string => byteText(bytesOf(text.slice(0, MAX_LOGGED_NAME_BYTES)));

function isRepetition(a: DenialEvent, b: DenialEvent): boolean {
  const isSame = (["reason", "context", "object", "username"] as const).every(
    (field) => a[field] === b[field],
  );
  return isSame && Math.abs(a.steadyAtMs - b.steadyAtMs) <= MERGE_WITHIN_MS;
}
