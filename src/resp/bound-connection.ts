// The words with which the proxy binds a connection to a pinned database, and takes the connection's state to the
// database's next owner. docs/contributors/proxy.md describes the protocol.
import { TOO_OLD } from "../base/protocol-level.ts";
import { ReplyError } from "./errors.ts";

/** Attributes of CLIENT SETINFO. */
export const BIND_ATTRIBUTE = "SLOTMESH-BIND";
export const RESUME_ATTRIBUTE = "SLOTMESH-RESUME";
export const TERMS_ATTRIBUTE = "SLOTMESH-TERMS";
/** Declares a bound connection as `shared` by several clients, or as one client's `own`. */
export const LINK_ATTRIBUTE = "SLOTMESH-LINK";
/** The next message may run only if the node accepts writes: `keys`, or `replicas` to include NOREPLICAS. */
export const ORDER_ATTRIBUTE = "SLOTMESH-ORDER";
/**
 * Sends a message to the database's other proxies, and replies with the number of recipients. The messages are `join`,
 * `ask NUMBER list`, `ask NUMBER kill ID...`, `ask NUMBER unblock ID HOW` and `answer NUMBER SENDER TEXT`.
 */
export const RELAY_ATTRIBUTE = "SLOTMESH-RELAY";

/** The first word of the push that has the redirect to the new owner, and the ticket for `RESUME_ATTRIBUTE`. */
export const MOVED_PUSH = "slotmesh-moved";
/** The first word of the push that announces a slow script on a shared connection. The second is the BUSY error. */
export const BUSY_PUSH = "slotmesh-busy";
/** The first word of the push that has the sender's connection ID, and a message of `RELAY_ATTRIBUTE`. */
export const RELAY_PUSH = "slotmesh-relay";

/** A proxy that has been silent for this long counts as disconnected. */
export const RELAY_SILENCE_MS = 5000;
export const RELAY_NOT_READY = new ReplyError("TRYAGAIN The proxies are still connecting to the new owner");
export const MESSAGE_OUT_OF_ORDER = new ReplyError("TRYAGAIN The message would overtake a rejected write");
export const OWNER_TOO_OLD = new ReplyError(`ERR the owner of the pinned database ${TOO_OLD}`);
export const SLOT_IS_OPEN = new ReplyError(
  "TRYAGAIN The slot of this pinned database is migrating key by key. Finish or cancel that migration",
);

/** A new owner postpones requests for at most this long, while subscribers follow the database. */
export const MAX_HANDOVER_WAIT_MS = 1000;

/** An owner remembers this many terms. */
export const MAX_TERMS = 64;

/** Part of every error that a script raises. No rejection of a request contains it. */
export const IN_SCRIPT = " script: ";
/** The node appends this to an error that a script returns, and the proxy removes it. */
export const SCRIPT_ERROR_MARK = `${IN_SCRIPT}returned`;
/** The errors after which a cluster's pool may send a request again. Only these get the mark on a sharded connection. */
export const RETRIED_ERROR = /^(MOVED|ASK|TRYAGAIN|CLUSTERDOWN|LOADING|MASTERDOWN) /;

export const withoutScriptMark = (error: string): string =>
  error.endsWith(SCRIPT_ERROR_MARK) ? error.slice(0, -SCRIPT_ERROR_MARK.length) : error;
