// What a link needs from its shard, and the errors that name the shard.
import { fromUnicode } from "../../base/byte-text.ts";
import { type Address, addressText } from "../../client/address.ts";
import type { FaultDomain } from "../../io/fault-domain.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { Sharding } from "../../resp/sharded-connection.ts";
import type { ClusterIdentity } from "./cluster-identity.ts";
import type { ConnectOptions } from "./connect-options.ts";

/** The proxy's own error for a failed connection or a missing reply. */
export class ShardError extends ReplyError {
  /** The error with which the shard has refused the connection, if any. */
  shardReply: string | undefined;
}

/** A connection attempt failed, so the request was not sent. */
export class UnreachableError extends ShardError {}

/** A shard's statistics. */
export interface Counts {
  connections: number;
  /** Connections that the shard closed. */
  lost: number;
  /** Connection attempts that failed, and connections that broke or sent an invalid reply. */
  failed: number;
  timedOut: number;
  /** Requests that were rejected unsent, because the shard was unreachable. */
  refused: number;
  requests: number;
  requestBytes: number;
  responses: number;
  responseBytes: number;
}

/** The shard, as a link sees it. */
export interface Destination {
  readonly name: string;
  /** Undefined until Sentinel has reported the address. */
  readonly address: Address | undefined;
  /** If defined, no connection may be opened before this promise resolves. */
  readonly confirmation: Promise<void> | undefined;
  /** Undefined unless the shard is a cluster node. */
  readonly identity: ClusterIdentity<Destination> | undefined;
  readonly sharding: Sharding;
  readonly connectOptions: ConnectOptions;
  readonly connectTimeoutMs: number;
  readonly counts: Counts;
  /** Owns the connections. A request that is sent after an `await` has no current domain. */
  readonly domain: FaultDomain | undefined;
  /** Updates `identity` for a connection that cannot send CLUSTER SLOTS itself. */
  identify(done: () => void): void;
  /** Called when the shard has accepted the pool's credentials. */
  onLogin(): void;
  /** Called when the shard has refused them. Returns true while a password rotation may be the cause. */
  claimLoginRetry(): boolean;
  onSuccess(): void;
  onFailure(): void;
  logHandshakeFailure(reason: string): void;
}

export function shardError({ name, address }: Destination, reason: string): ShardError {
  const at = address === undefined ? name : addressText(address);
  const location = name.startsWith(at) ? "" : ` at ${at}`;
  return new ShardError(`ERR shard ${fromUnicode(name + location)}: ${reason}`);
}
