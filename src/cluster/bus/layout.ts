// Byte offsets, sizes and type codes of Redis 7 cluster bus packets. Redis fixes the header offsets with
// static_assert in cluster.h.
import { BITMAP_BYTES } from "../../base/slot-bitmap.ts";
import type { BodyType } from "./message.ts";

export const SIGNATURE = 0x52436d62; // "RCmb"
export const VERSION = 1;
export const ID_BYTES = 40;
export const IP_BYTES = 46;

export const LAYOUT = {
  signature: 0,
  length: 4,
  version: 8,
  port: 10,
  type: 12,
  count: 14,
  currentEpoch: 16,
  configEpoch: 24,
  offset: 32,
  sender: 40,
  slots: 80,
  master: 2128,
  ip: 2168,
  extensions: 2214,
  otherPort: 2246,
  busPort: 2248,
  flags: 2250,
  state: 2252,
  messageFlags: 2253,
  data: 2256,
} as const;

export const GOSSIP = {
  id: 0,
  pingSent: 40,
  pongReceived: 44,
  ip: 48,
  port: 94,
  busPort: 96,
  flags: 98,
  otherPort: 100,
  bytes: 104,
} as const;

/**
 * Offsets within the bodies of FAIL, UPDATE, PUBLISH and MODULE packets (relative to `LAYOUT.data`), and
 * within an extension.
 */
export const FAIL = { node: 0, bytes: ID_BYTES } as const;
export const UPDATE = { configEpoch: 0, node: 8, slots: 48, bytes: 48 + BITMAP_BYTES } as const;
export const PUBLISH = { channelLength: 0, payloadLength: 4, bulk: 8 } as const;
export const MODULE = { id: 0, length: 8, kind: 12, bulk: 13 } as const;
export const EXTENSION = { length: 0, type: 4, head: 8 } as const;

export const TYPES = [
  "ping",
  "pong",
  "meet",
  "fail",
  "publish",
  "authRequest",
  "authAck",
  "update",
  "mfStart",
  "module",
  "publishShard",
] as const satisfies readonly BodyType[];

export const MESSAGE_PAUSED = 1;
export const MESSAGE_FORCE_ACK = 2;
export const MESSAGE_HAS_EXTENSIONS = 4;

/** Extension type codes. Redis and Valkey agree on 0 to 3. The codes 4 to 8 are Valkey's. */
export const EXTENSION_TYPES = {
  hostname: 0,
  forgotten: 2,
  shardId: 3,
  /** Redis 8 uses this code for its internal secret, which is never a valid address. */
  clientIpv4: 4,
  clientIpv6: 5,
  clientPort: 6,
  clientTlsPort: 7,
  availabilityZone: 8,
  /**
   * A slotmesh-specific extension without a payload. It announces that the sender can also read slotmesh's own,
   * smaller packet format (see compact/frame.ts). The code is far above the codes that Redis and Valkey use,
   * and both skip unknown extensions.
   */
  readsCompact: 0x736d,
  /** Also specific to slotmesh, like the next ones. */
  settingsVersion: 0x736e,
  indexes: 0x736f,
  protocolLevel: 0x7370,
} as const;
/** Payload with the id of a forgotten node and its remaining time on the blacklist, in seconds. */
export const FORGOTTEN = { id: 0, forSec: 40, bytes: 48 } as const;
/** Maximum hostname length that Redis accepts, excluding the terminating NUL. */
export const HOSTNAME_MAX = 255;
