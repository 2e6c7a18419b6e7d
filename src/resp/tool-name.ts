// The connection name with which a tool, a host or a proxy asks for the nodes' own addresses in place of those of
// `cluster-announce-client-*`. HELLO sets a name without any permission, and other servers accept it too.

const PREFIX = "slotmesh-via-";

export const isToolName = (name: string): boolean => name.startsWith(PREFIX);

/** The name contains the address that the tool has connected to, which shows the node whether a NAT is in between. */
export const toolNameAt = (address: string): string => PREFIX + address;
