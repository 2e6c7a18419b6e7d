// Cluster bus messages that only slotmesh nodes exchange. They are sent as MODULE messages, which redis-server counts
// and ignores. A payload consists of the message's fields, separated by spaces.
import { byteText, bytesOf } from "../../base/byte-text.ts";
import { BITMAP_BYTES, type SlotBitmap } from "../../base/slot-bitmap.ts";
import type { Position } from "../../log/position.ts";
import { formatRecord, formatVoters, parseRecord, parseVoters } from "../record-text.ts";
import type { HandoverReport } from "../state/handovers.ts";
import type { ShardRecord, Stamp, VoterSets } from "../state/in-sync.ts";
import { ID_BYTES } from "./layout.ts";
import type { Body, NodeId } from "./message.ts";

export type ModuleMessage = Extract<Body, { type: "module" }>;

/** The fields of each type of message. */
interface Fields {
  // The in-sync list (../failover/in-sync/).
  /** The sender's newest record. The record's master needs a `recordReply`. */
  record: { record: ShardRecord; voters: VoterSets | undefined };
  /** Like `record`, when no quorum depends on the reply. The receiver may save the record later. */
  recordNotice: { record: ShardRecord };
  /** A candidate asks for a promise. `record` is the newest that the candidate has. */
  promiseRequest: { record: ShardRecord; epoch: number };
  /** What the sender has saved about a shard. This is the acknowledgement of a record, a promise, or a refusal. */
  recordReply: { record: ShardRecord; promisedEpoch: number; isPromised: boolean; hasVoters: boolean };
  /** A recovering master asks for the receiver's position in a shard. */
  statusRequest: { shardId: string };
  /** `stamp` is that of the sender's record. */
  statusReply: { stamp: Stamp; position: Position; session: string };
  /** A master asks a replica to run for election. */
  takeOver: object;
  /** Like `takeOver`, from a master that has found no greater position under the record with this stamp. */
  nomination: { stamp: Stamp; position: Position };

  /** The sender is about to exit, and has not crashed (see `suspectIfDead` in ../failure.ts). */
  shutdown: object;

  // The epoch of an atomic slot migration (../requests/reservations.ts).
  /** A master requests a vote for its currentEpoch, to take slots from a node. */
  reserve: { from: NodeId; slots: SlotBitmap };
  grant: { epoch: number };
  /** The sender can no longer vote in this epoch. Also the reply to a vote request of an election. */
  deny: { epoch: number };
  cancelReservation: { epoch: number };

  // The handover of pinned databases (../handover.ts).
  /** The target of a handover asks for a `marker`. */
  markerRequest: { id: string; source: NodeId; databases: readonly number[] };
  /** The number of the sender's last Pub/Sub message. */
  marker: { id: string; target: NodeId; stream: string; number: number };
  /** Ends the numbering that a `marker` has started on the link. */
  markerEnd: object;
  /** The source of a handover has received a `marker`. */
  markerSeen: { id: string; publisher: NodeId };
  /** The source has issued its tickets. */
  handoverReport: HandoverReport;
}

export type OwnMessage<T extends keyof Fields = keyof Fields> = {
  [Type in T]: { readonly type: Type } & Readonly<Fields[Type]>;
}[T];

class MalformedPayload extends Error {}

function valid<T>(value: T | undefined): T {
  if (value === undefined) throw new MalformedPayload();
  return value;
}

const integer = (word = ""): number => valid(/^-?\d{1,16}$/.test(word) ? Number(word) : undefined);
const recordIn = (word = ""): ShardRecord => valid(parseRecord(word));

const stampedWords = ({ stamp, position }: Fields["nomination"]): number[] => [
  stamp.epoch,
  stamp.version,
  position.epoch,
  position.offset,
];

const readStamped = ([epoch, version, dataEpoch, offset]: readonly string[]): Fields["nomination"] => ({
  stamp: { epoch: integer(epoch), version: integer(version) },
  position: { epoch: integer(dataEpoch), offset: integer(offset) },
});

interface Format<T> {
  /** The MODULE message's type. The previous release uses the gaps for messages that this one ignores. */
  readonly kind: number;
  write(fields: T): readonly (string | number)[];
  /** Throws MalformedPayload. */
  read(words: readonly string[], payload: Uint8Array): T;
}

const epochFormat = (kind: number): Format<{ epoch: number }> => ({
  kind,
  write: ({ epoch }) => [epoch],
  read: ([epoch]) => ({ epoch: integer(epoch) }),
});

const emptyFormat = (kind: number): Format<object> => ({ kind, write: () => [], read: () => ({}) });

const FORMATS: { readonly [Type in keyof Fields]: Format<Fields[Type]> } = {
  reserve: {
    kind: 6,
    write: ({ from, slots }) => [from + byteText(slots)],
    read: (_, payload) => ({
      from: byteText(payload.subarray(0, ID_BYTES)),
      slots: valid(payload.length === ID_BYTES + BITMAP_BYTES ? payload.slice(ID_BYTES) : undefined),
    }),
  },
  grant: epochFormat(7),
  deny: epochFormat(8),
  cancelReservation: epochFormat(9),
  markerRequest: {
    kind: 13,
    write: ({ id, source, databases }) => [id, source, ...databases],
    read: ([id, source, ...rest]) => ({ id: valid(id), source: valid(source), databases: rest.map(integer) }),
  },
  marker: {
    kind: 14,
    write: ({ id, target, stream, number }) => [id, target, stream, number],
    read: ([id = "", target = "", stream = "", number]) => ({ id, target, stream, number: integer(number) }),
  },
  markerEnd: emptyFormat(14),
  markerSeen: {
    kind: 15,
    write: ({ id, publisher }) => [id, publisher],
    read: ([id, publisher]) => ({ id: valid(id), publisher: valid(publisher) }),
  },
  handoverReport: {
    kind: 16,
    write: ({ id, database, subscriberCount, terms }) => [id, database, subscriberCount, ...terms],
    read: ([id = "", database, count, ...terms]) => ({
      id,
      database: integer(database),
      subscriberCount: integer(count),
      terms,
    }),
  },
  record: {
    kind: 20,
    write: ({ record, voters }) => [formatRecord(record), ...(voters ? [formatVoters(voters)] : [])],
    read: ([record, voters]) => ({
      record: recordIn(record),
      voters: voters === undefined ? undefined : valid(parseVoters(voters)),
    }),
  },
  promiseRequest: {
    kind: 21,
    write: ({ record, epoch }) => [formatRecord(record), epoch],
    read: ([record, epoch]) => ({ record: recordIn(record), epoch: integer(epoch) }),
  },
  recordReply: {
    kind: 22,
    write: (reply) => [formatRecord(reply.record), reply.promisedEpoch, +reply.isPromised, +reply.hasVoters],
    read: ([record, promisedEpoch, isPromised, hasVoters]) => ({
      record: recordIn(record),
      promisedEpoch: integer(promisedEpoch),
      isPromised: isPromised === "1",
      hasVoters: hasVoters === "1",
    }),
  },
  statusRequest: { kind: 23, write: ({ shardId }) => [shardId], read: ([shardId = ""]) => ({ shardId }) },
  statusReply: {
    kind: 24,
    write: (reply) => [...stampedWords(reply), reply.session],
    read: (words) => ({ ...readStamped(words), session: valid(words[4]) }),
  },
  recordNotice: {
    kind: 27,
    write: ({ record }) => [formatRecord(record)],
    read: ([record]) => ({ record: recordIn(record) }),
  },
  shutdown: emptyFormat(28),
  takeOver: emptyFormat(25),
  nomination: { kind: 26, write: stampedWords, read: readStamped },
};

const MODULE_NAME = "slotmesh";
const MODULE_ID = bytesOf(MODULE_NAME);
const TYPES = Object.keys(FORMATS) as (keyof Fields)[];

export function encodeOwnMessage<T extends keyof Fields>(message: { type: T } & Fields[T]): ModuleMessage {
  const { kind, write } = FORMATS[message.type];
  return { type: "module", moduleId: MODULE_ID, kind, payload: bytesOf(write(message).join(" ")) };
}

/** Returns undefined for the message of another module, and for a kind that this release does not know. */
export function decodeOwnMessage({
  moduleId,
  kind,
  payload,
}: ModuleMessage): OwnMessage | "malformed" | undefined {
  const type = TYPES.find((each) => FORMATS[each].kind === kind);
  if (type === undefined || byteText(moduleId) !== MODULE_NAME) return undefined;
  if (type === "marker" && payload.length === 0) return { type: "markerEnd" };
  try {
    return { type, ...FORMATS[type].read(byteText(payload).split(" "), payload) } as OwnMessage;
  } catch (error) {
    if (error instanceof MalformedPayload) return "malformed";
    throw error;
  }
}
