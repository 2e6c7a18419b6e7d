// The name with which the HTTP API marks the connections of a read-only token. HELLO sets a name without any
// permission, and other servers accept it too. The scripts of such a client cannot call administrative commands, or
// list keys.
export const READ_ONLY_CLIENT_NAME = "slotmesh-read-only-token";

/** The start of a node's refusal. The HTTP API recognizes by it that the node restricts the scripts. */
export const READ_ONLY_SCRIPT_ERROR = "NOPERM the scripts of a read-only token cannot";
