// The protocol level: one integer that states which messages a node understands. A node announces it in its
// heartbeats, in the replication handshake, in its reply to the proxy's HELLO, and in INFO.
//
// A release that changes what nodes send to each other raises PROTOCOL_LEVEL, and uses the change only with peers of
// that level. A level can be forged, so it never relaxes a security check.

export const PROTOCOL_LEVEL = 2;

/** The level of the previous release, from which a rolling upgrade works. A peer of level 1 announces none. */
export const PREVIOUS_LEVEL = 1;

/** The field of INFO and HELLO. */
export const LEVEL_FIELD = "slotmesh_protocol_level";

/** Follows the name of a peer that is below PREVIOUS_LEVEL. */
export const TOO_OLD =
  "runs a release of slotmesh that is too old for a rolling upgrade. Upgrade one release at a time, or stop all nodes and upgrade them together";

/** Returns undefined for another server than slotmesh. */
export const levelInInfo = (info: ReadonlyMap<string, string> | undefined): number | undefined =>
  info?.has("slotmesh_version") ? Number(info.get(LEVEL_FIELD) ?? PREVIOUS_LEVEL) : undefined;
