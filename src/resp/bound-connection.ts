// The words with which the proxy binds a connection to a pinned database, and takes the connection's state to the
// database's next owner. docs/contributors/proxy.md describes the protocol.

/** Attributes of CLIENT SETINFO. Earlier releases reject them. */
export const BIND_ATTRIBUTE = "SLOTMESH-BIND";
export const RESUME_ATTRIBUTE = "SLOTMESH-RESUME";
export const TERMS_ATTRIBUTE = "SLOTMESH-TERMS";

/** The first word of the push that has the redirect to the new owner, and the ticket for `RESUME_ATTRIBUTE`. */
export const MOVED_PUSH = "slotmesh-moved";

/** A new owner postpones requests for at most this long, while subscribers follow the database. */
export const MAX_HANDOVER_WAIT_MS = 1000;

/** An owner remembers this many terms. */
export const MAX_TERMS = 64;

/** Part of every error that a script raises. No rejection of a request contains it. */
export const IN_SCRIPT = " script: ";
/** The node appends this to an error that a script returns, and the proxy removes it. */
export const SCRIPT_ERROR_MARK = `${IN_SCRIPT}returned`;
