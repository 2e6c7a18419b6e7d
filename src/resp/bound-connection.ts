// The words with which the proxy binds a connection to a pinned database, and takes the connection's state to the
// database's next owner. docs/contributors/proxy.md describes the protocol.

/** Attributes of CLIENT SETINFO. Earlier releases reject them. */
export const BIND_ATTRIBUTE = "SLOTMESH-BIND";
export const RESUME_ATTRIBUTE = "SLOTMESH-RESUME";

/** The first word of the push that has the redirect to the new owner, and the ticket for `RESUME_ATTRIBUTE`. */
export const MOVED_PUSH = "slotmesh-moved";
