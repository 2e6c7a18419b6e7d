// The text of a shard's record and of its voter sets, in bus messages and in nodes.conf. Neither contains a space.
//
//   record   shardId-epoch-version-master-binding|advisory-floorEpoch.floorOffset[-id.session …]
//   voters   epoch-version[-id.id.id …]
//
// The floor's epoch is empty if it has none.
import { NO_EPOCH } from "../log/position.ts";
import type { ShardRecord, VoterSets } from "./state/in-sync.ts";

const ID = "[0-9a-f]{40}";
const STAMP = String.raw`(\d{1,16})-(\d{1,14})`;
const RECORD = new RegExp(
  String.raw`^(${ID})-${STAMP}-(${ID})-(binding|advisory)-(\d{0,16})\.(\d{1,15})((?:-${ID}\.[0-9a-f]{1,8})*)$`,
);
const VOTERS = new RegExp(String.raw`^${STAMP}((?:-${ID}(?:\.${ID})*){0,2})$`);

const partsOf = (text: string): string[][] =>
  text
    .split("-")
    .slice(1)
    .map((part) => part.split("."));

export function formatRecord({
  shardId,
  epoch,
  version,
  master,
  isBinding,
  floor,
  list,
}: ShardRecord): string {
  const floorText = `${floor.epoch === NO_EPOCH ? "" : floor.epoch}.${floor.offset}`;
  const members = list.map(({ id, session }) => `${id}.${session}`);
  return [shardId, epoch, version, master, isBinding ? "binding" : "advisory", floorText, ...members].join(
    "-",
  );
}

/** Returns undefined if the text is malformed. */
export function parseRecord(text: string): ShardRecord | undefined {
  const [, shardId, epoch, version, master = "", rules, floorEpoch, floorOffset, members = ""] =
    RECORD.exec(text) ?? [];
  if (shardId === undefined) return undefined;
  return {
    shardId,
    epoch: Number(epoch),
    version: Number(version),
    master,
    isBinding: rules === "binding",
    floor: { epoch: floorEpoch === "" ? NO_EPOCH : Number(floorEpoch), offset: Number(floorOffset) },
    list: partsOf(members).map(([id = "", session = ""]) => ({ id, session })),
  };
}

export const formatVoters = ({ epoch, version, sets }: VoterSets): string =>
  [epoch, version, ...sets.map((set) => set.join("."))].join("-");

/** Returns undefined if the text is malformed. */
export function parseVoters(text: string): VoterSets | undefined {
  const [, epoch, version, sets] = VOTERS.exec(text) ?? [];
  if (sets === undefined) return undefined;
  return { epoch: Number(epoch), version: Number(version), sets: partsOf(sets) };
}
