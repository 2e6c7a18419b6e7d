// The `REPLCONF capa` values with which a replica in a slotmesh cluster introduces itself to its master.
import type { Member, Stamp } from "../cluster/state/in-sync.ts";

/** Followed by `id/session`. */
export const MEMBER_CAPABILITY = "slotmesh:";
/** Followed by the ID of the expected master. */
export const MASTER_CAPABILITY = "slotmesh-master:";
/** Followed by `epoch/version`: the latest record of the shard that the replica knows of. */
export const STAMP_CAPABILITY = "slotmesh-stamp:";

export const formatMember = ({ id, session }: Member): string => `${id}/${session}`;

/** Returns undefined if the text is malformed. */
export function parseMember(text: string): Member | undefined {
  const [, id, session] = /^([0-9a-f]{40})\/([0-9a-f]{8})$/.exec(text) ?? [];
  return id === undefined || session === undefined ? undefined : { id, session };
}

export const formatStamp = ({ epoch, version }: Stamp): string => `${epoch}/${version}`;

/** Returns undefined if the text is malformed. */
export function parseStamp(text: string): Stamp | undefined {
  const [, epoch, version] = /^(\d{1,16})\/(\d{1,16})$/.exec(text) ?? [];
  return epoch === undefined ? undefined : { epoch: Number(epoch), version: Number(version) };
}
