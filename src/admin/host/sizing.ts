// Divides a machine's cores and memory among the nodes of a host.
const MIB = 2 ** 20;
const GIB = 2 ** 30;

/** The memory of a full node, with its buffers. */
const MAX_SHARE_BYTES = 5 * GIB;
/** A core gets a node of its own only if that node has this much memory. */
const PREFERRED_MIN_SHARE_BYTES = 512 * MIB;
export const MIN_SHARE_BYTES = 192 * MIB;
/** The memory of the supervisor and the proxy, and that of each node's runtime. */
const RUNTIME_BYTES = 128 * MIB;
/** The memory of a node's runtime under load if it has warmed up, with a margin for buffers. */
export const WARM_RUNTIME_BYTES = 160 * MIB;
/** The part of a node's share for keys. The rest is for buffers and fragmentation. */
const KEYS_FRACTION = 0.8;
/** Stays below the 3.87 GiB that fit in the engine, because a replica may need slightly more than its master. */
const MAX_KEYS_BYTES = 3.75 * GIB;
const MIN_BACKLOG_BYTES = 8 * MIB;
const MAX_BACKLOG_BYTES = 128 * MIB;

export interface Resources {
  readonly cores: number;
  readonly memoryBytes: number;
}

/** The result is a multiple of a shard's nodes, so that equal hosts have the same number of masters. */
export function countNodes({ cores, memoryBytes }: Resources, replicas: number): number {
  const forCores = Math.min(cores, Math.floor(memoryBytes / PREFERRED_MIN_SHARE_BYTES));
  const wanted = Math.max(1, forCores, Math.ceil(memoryBytes / MAX_SHARE_BYTES));
  return Math.ceil(wanted / (1 + replicas)) * (1 + replicas);
}

export const shareOf = (memoryBytes: number, nodes: number): number => (memoryBytes - RUNTIME_BYTES) / nodes;

const keysBytesOf = (shareBytes: number): number =>
  Math.min((shareBytes - RUNTIME_BYTES) * KEYS_FRACTION, MAX_KEYS_BYTES);

/** Returns false if the warm-up could push a full node beyond its memory, so that the system would kill it. */
export const hasRoomForWarmUp = (shareBytes: number, keysBytes = keysBytesOf(shareBytes)): boolean =>
  shareBytes - Math.min(keysBytes, MAX_KEYS_BYTES) >= WARM_RUNTIME_BYTES;

/** Returns the memory directives of a node with at least `MIN_SHARE_BYTES`. */
export function memoryDirectives(shareBytes: number): Readonly<Record<string, string>> {
  const inMib = (bytes: number): string => `${Math.floor(bytes / MIB)}mb`;
  // The backlog holds the writes that a replica misses while its host restarts.
  const backlogBytes = Math.min(Math.max(shareBytes / 32, MIN_BACKLOG_BYTES), MAX_BACKLOG_BYTES);
  return {
    maxmemory: inMib(keysBytesOf(shareBytes)),
    "repl-backlog-size": inMib(backlogBytes),
  };
}
