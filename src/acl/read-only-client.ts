// The name with which the HTTP API marks the connections of a read-only token. HELLO sets a name without any
// permission, and other servers accept it too. The scripts of such a client cannot call administrative commands.
export const READ_ONLY_CLIENT_NAME = "slotmesh-read-only-token";
