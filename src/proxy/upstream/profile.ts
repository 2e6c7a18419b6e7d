// The state that a connection to a shard gets in its handshake.
import type { Part } from "../../resp/encode.ts";

/** Credentials that replace those of the pool. Without a password, the connection sends no AUTH. */
export interface ShardLogin {
  /** Only profiles with the same ID share connections. */
  readonly id: number;
  readonly username: Part | undefined;
  readonly password: Part | undefined;
  /** Once true, a late redirect or retry opens no connection, because nothing would close it. */
  isReleased?: boolean;
}

/** The state of a connection. Only clients with the same profile can share connections. */
export interface ConnectionProfile {
  readonly protocol: 2 | 3;
  readonly database: number;
  /** Send READONLY, so that cluster replicas serve reads. */
  readonly readsReplicas?: true;
  readonly login?: ShardLogin;
  /** Send READ_ONLY_CLIENT_NAME, so that slotmesh restricts the scripts. */
  readonly isReadOnly?: boolean;
  /** The rules that the node applies inside scripts (acl/script-user.ts). */
  readonly scriptUser?: string | undefined;
  /** Bind the connection to its pinned database, if the node supports that (resp/bound-connection.ts). */
  readonly isPinned?: true;
  /** Ask the owner to announce slow scripts, because several clients share the bound connection. */
  readonly isShared?: true;
  /** Send CLIENT NO-TOUCH ON. */
  readonly isNoTouch?: boolean;
}

export const DEFAULT_PROFILE: ConnectionProfile = { protocol: 2, database: 0 };

export const keyOf = ({
  protocol,
  database,
  readsReplicas,
  login,
  isReadOnly,
  scriptUser,
  isPinned,
  isNoTouch = false,
}: ConnectionProfile): string =>
  `${protocol} ${database} ${readsReplicas} ${login?.id} ${isReadOnly} ${isPinned} ${isNoTouch} ${scriptUser}`;
