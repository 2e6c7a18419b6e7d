// Command flags, as names for COMMAND INFO and as bits for the checks that run on every request.

/** The flags that COMMAND INFO shows, in reply order. */
export const printedFlags = [
  "write",
  "readonly",
  "denyoom",
  "module",
  "admin",
  "pubsub",
  "noscript",
  "blocking",
  "loading",
  "stale",
  "skip_monitor",
  "skip_slowlog",
  "asking",
  "fast",
  "no_auth",
  "no_mandatory_keys",
  "no_async_loading",
  "no_multi",
  "allow_busy",
] as const;

/** Internal flags, which Redis 7.0 also omits from COMMAND INFO. */
const internalFlags = ["may_replicate", "protected"] as const;

export type Flag = (typeof printedFlags)[number] | (typeof internalFlags)[number];

/** The bit for each flag. A command's bits are in `table.flags[id]`. */
export const flagBit = {
  write: 1 << 0,
  readonly: 1 << 1,
  denyoom: 1 << 2,
  admin: 1 << 3,
  pubsub: 1 << 4,
  noscript: 1 << 5,
  blocking: 1 << 6,
  loading: 1 << 7,
  stale: 1 << 8,
  skip_monitor: 1 << 9,
  skip_slowlog: 1 << 10,
  asking: 1 << 11,
  fast: 1 << 12,
  no_auth: 1 << 13,
  no_mandatory_keys: 1 << 14,
  no_async_loading: 1 << 15,
  no_multi: 1 << 16,
  allow_busy: 1 << 17,
  may_replicate: 1 << 18,
  protected: 1 << 19,
  module: 1 << 20,
} as const satisfies Record<Flag, number>;

export function bitsOf(flags: readonly Flag[]): number {
  let bits = 0;
  for (const flag of flags) bits |= flagBit[flag];
  return bits;
}
