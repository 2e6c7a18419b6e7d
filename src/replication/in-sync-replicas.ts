// Tracks the in-sync replicas for `cluster-write-acks`: the replicas whose acknowledgements the master
// counts. This set determines when a write may be acknowledged to the client, and which replica may be
// promoted without losing such a write. A write is *committed* once `requiredAcks` in-sync replicas have it.
//
// 1. With R in-sync replicas, at most R - requiredAcks lack a given committed write. So in any group of
//    R - requiredAcks + 1 in-sync replicas, the replica with the highest offset has every committed write
//    and may be promoted.
// 2. Rule 1 requires all nodes to agree on the set. The master announces the set in the replication stream
//    with a *control record*, a command that has no effect on redis-server:
//
//      ECHO slotmesh:holders requiredAcks epoch id/session id/session …
//
//    A replica that has not received the record still uses the previous set. Later writes are therefore
//    committed only after `requiredAcks` members of the previous set have the record too. From then on, a
//    replica without the record cannot have the highest offset in a group that satisfies rule 1.
//    A promoted or restarted master may wait for other nodes instead (see `awaitReceipt`). A record either adds or
//    removes members, so that candidates with the old and the new set cannot both be elected without meeting.
// 3. A restarted process may have lost data, so each process picks a random session ID at startup.
//    A replica is in sync once it has received a record that lists its current session. By then, the
//    replica has all the data that the master had when the replica connected.
// 4. The RDB of a full sync includes the last record before the snapshot. An in-sync replica that needs a
//    full sync therefore stays in the set, even if its master fails in the meantime.
import { invariant, stepChecks } from "../base/invariant.ts";
import type { KnownEpochs } from "../cluster/state/failover.ts";
import { CONTROL_RECORD_PREFIX } from "../log/record-stream.ts";

export interface InSyncReplicas {
  /** Number of in-sync replicas that must have a write before it is committed. */
  readonly requiredAcks: number;
  /**
   * The configEpoch of the master that announced this set. A master with a higher epoch was promoted later,
   * so its replication stream contains every write that this master acknowledged.
   */
  readonly epoch: number;
  /** Session ID of each in-sync replica, by node ID. */
  readonly sessions: ReadonlyMap<string, string>;
}

/** Identifies one process of a replica. The session changes with each restart. */
export interface ReplicaIdentity {
  readonly id: string;
  readonly session: string;
}

export const isInSync = (
  inSyncReplicas: InSyncReplicas | undefined,
  member: ReplicaIdentity | undefined,
): boolean => member !== undefined && inSyncReplicas?.sessions.get(member.id) === member.session;

const RECORD_PREFIX = `${CONTROL_RECORD_PREFIX}holders `;
const MEMBER = /^([0-9a-f]{40})\/([0-9a-f]{8})$/;

/**
 * Prefixes of the `REPLCONF capa` values with which a slotmesh replica identifies itself and its expected
 * master.
 */
export const MEMBER_CAPABILITY = "slotmesh:";
export const MASTER_CAPABILITY = "slotmesh-master:";
/** Followed by `listEpoch/masterEpoch` (see cluster/failover/write-acks/rivals.ts). */
export const EPOCHS_CAPABILITY = "slotmesh-epochs:";

export const formatEpochs = ({ listEpoch, masterEpoch }: KnownEpochs): string =>
  `${listEpoch}/${masterEpoch}`;

/** Returns undefined if the text is malformed. */
export function parseEpochs(text: string): KnownEpochs | undefined {
  const match = /^(\d{1,16})\/(\d{1,16})$/.exec(text);
  return match === null ? undefined : { listEpoch: Number(match[1]), masterEpoch: Number(match[2]) };
}

/** Formats the `id/session` text that a replica sends to its master in the handshake. */
export const formatReplicaIdentity = (id: string, session: string): string => `${id}/${session}`;

/** Parses `id/session`. Returns undefined if the text is malformed. */
export function parseReplicaIdentity(text: string): ReplicaIdentity | undefined {
  const [, id, session] = MEMBER.exec(text) ?? [];
  return id === undefined || session === undefined ? undefined : { id, session };
}

export function formatInSyncReplicas({ requiredAcks, epoch, sessions }: InSyncReplicas): string {
  return (
    RECORD_PREFIX +
    [
      requiredAcks,
      epoch,
      ...Array.from(sessions, ([id, session]) => formatReplicaIdentity(id, session)),
    ].join(" ")
  );
}

/** Parses a `slotmesh:holders` control record. Returns undefined for any other text. */
export function parseInSyncReplicas(text: string): InSyncReplicas | undefined {
  if (!text.startsWith(RECORD_PREFIX)) return undefined;
  const [requiredAcks = "", epoch = "", ...names] = text.slice(RECORD_PREFIX.length).split(" ");
  const members = names.map(parseReplicaIdentity);
  if (!/^\d{1,9} \d{1,16}$/.test(`${requiredAcks} ${epoch}`)) return undefined;
  const sessions = new Map<string, string>();
  for (const member of members) {
    if (member === undefined) return undefined;
    sessions.set(member.id, member.session);
  }
  return { requiredAcks: Number(requiredAcks), epoch: Number(epoch), sessions };
}

/**
 * A replica that receives the replication stream. The object's identity is stable for the lifetime of the
 * connection.
 */
export interface ConnectedReplica {
  readonly member: ReplicaIdentity | undefined;
  /** Replication offset that the replica has acknowledged. */
  readonly ackOffset: number;
}

/** Nodes that could be elected without later writes, until `requiredAcks` of them have received a new set. */
interface PreviousSet {
  readonly ids: readonly string[];
  readonly requiredAcks: number;
  /** Offset of the end of the control record that replaced this set. */
  readonly until: number;
}

const EMPTY_SET: InSyncReplicas = { requiredAcks: 0, epoch: 0, sessions: new Map() };

/** Master-side state: the current in-sync replica set and the committed offset. */
export class CommitTracker {
  /** The replication stream is committed up to this offset. */
  committedOffset = 0;
  /** The most recent offset range that contains no writes. */
  #idle = { from: 0, to: 0 };
  #inSyncReplicas = EMPTY_SET;
  #previousSets: PreviousSet[] = [];
  /** Replaces the members of the current set as the nodes that must receive the next one. */
  #awaitedIds: readonly string[] | undefined;
  /** Offset of the end of the last control record; Infinity until this master has announced a set. */
  #announcedAt = Infinity;
  /** The connections that the last control record has listed. */
  #announced = new WeakSet<ConnectedReplica>();

  /**
   * @param ownId returns this node's ID. If this node is a promoted replica, the set that its old master
   * announced includes this ID.
   * @param canBePromoted returns true if the given node could still win a failover, to replace either this
   * master or the previous master
   */
  constructor(
    private readonly ownId: () => string | undefined,
    private readonly canBePromoted: (id: string) => boolean,
    private readonly epoch: () => number,
  ) {}

  /**
   * Initializes the state when this node is promoted, or restarts as a master.
   * @param inSyncReplicas the last set in this node's data
   */
  onPromoted(inSyncReplicas: InSyncReplicas | undefined, offset: number): void {
    this.#inSyncReplicas = inSyncReplicas ?? EMPTY_SET;
    this.#previousSets = [];
    this.#awaitedIds = undefined;
    this.#announcedAt = Infinity;
    this.#idle = { from: 0, to: 0 }; // the offset may have decreased since this node was last a master
    // The old master and this node both have all writes up to `offset`. If `requiredAcks` is 1, those two
    // copies make the writes committed.
    this.committedOffset = this.#inSyncReplicas.requiredAcks > 1 ? 0 : offset;
  }

  /** Makes commits wait until all of these nodes have received the next set, whatever the current set is. */
  awaitReceipt(ids: readonly string[]): void {
    this.#awaitedIds = ids;
  }

  /** The set that was announced last; undefined if there is none. */
  get inSyncReplicas(): InSyncReplicas | undefined {
    return this.#inSyncReplicas.requiredAcks > 0 ? this.#inSyncReplicas : undefined;
  }

  isAnnounced(replica: ConnectedReplica): boolean {
    return this.#announced.has(replica);
  }

  /**
   * Computes the next in-sync replica set. Call it when a replica connects or disconnects, or when
   * `requiredAcks` or the configEpoch changes.
   * @param mayShrink true if `requiredAcks` of the replicas are known to be alive
   * @returns the new set, or undefined if it is unchanged. The caller appends it to the stream and then calls
   * `onAnnounced`.
   */
  nextSet(
    requiredAcks: number,
    replicas: readonly ConnectedReplica[],
    mayShrink = true,
  ): InSyncReplicas | undefined {
    const present = replicas.filter(({ member }) => member !== undefined);
    const sessions = new Map(present.map(({ member }) => [member!.id, member!.session]));
    const old = this.#inSyncReplicas;
    const isUnsettled = this.#previousSets.length > 0 || (this.#awaitedIds?.length ?? 0) > 0;
    const isGrowing = [...sessions.keys()].some((id) => !old.sessions.has(id));
    if (sessions.size < requiredAcks || !mayShrink || isGrowing || isUnsettled)
      for (const [id, session] of old.sessions)
        if (!sessions.has(id) && id !== this.ownId()) sessions.set(id, session);
    const isSame =
      old.epoch >= this.epoch() && // an election treats a set with an older epoch as outdated
      requiredAcks === old.requiredAcks &&
      sessions.size === old.sessions.size &&
      present.every((replica) => this.#announced.has(replica));
    if (isSame || (requiredAcks === 0 && old.requiredAcks === 0)) return undefined;
    return { requiredAcks, epoch: this.epoch(), sessions };
  }

  /**
   * Records that a new set was appended to the stream.
   * @param end offset of the end of the control record
   */
  onAnnounced(inSyncReplicas: InSyncReplicas, replicas: readonly ConnectedReplica[], end: number): void {
    const { requiredAcks, sessions } = this.#inSyncReplicas;
    if (stepChecks.areOn) {
      invariant(
        this.#previousSets.every(({ until }) => until < end),
        "the sets are in the order of the stream",
      );
      const isListed = ({ member }: ConnectedReplica): boolean => isInSync(inSyncReplicas, member);
      invariant(replicas.every(isListed), "a set lists every replica that counts");
    }
    if (this.#awaitedIds !== undefined)
      this.#previousSets.push({ ids: this.#awaitedIds, requiredAcks: Infinity, until: end });
    else if (requiredAcks > 0)
      this.#previousSets.push({ ids: [...sessions.keys()], requiredAcks, until: end });
    this.#awaitedIds = undefined;
    this.#inSyncReplicas = inSyncReplicas;
    this.#announcedAt = end;
    this.#announced = new WeakSet(replicas);
  }

  /**
   * Marks an offset range as containing no writes (only a PING, for example). The range needs no
   * acknowledgements: it is committed as soon as everything before it is committed.
   */
  skipNonWrites(from: number, to: number): void {
    if (from >= this.#idle.from && from <= this.#idle.to) this.#idle.to = Math.max(this.#idle.to, to);
    else this.#idle = { from, to };
    this.#skipIdleRange();
  }

  #skipIdleRange(): void {
    if (this.committedOffset >= this.#idle.from)
      this.committedOffset = Math.max(this.committedOffset, this.#idle.to);
  }

  /** Recomputes the committed offset. Returns true if it advanced. */
  updateCommittedOffset(replicas: readonly ConnectedReplica[]): boolean {
    this.#previousSets = this.#previousSets.filter((previous) => !this.#isObsolete(previous, replicas));
    if (this.#previousSets.length > 0) return false;
    const { requiredAcks } = this.#inSyncReplicas;
    const offsets = replicas
      .filter(({ member }) => isInSync(this.#inSyncReplicas, member))
      .map(({ ackOffset }) => ackOffset)
      .toSorted((a, b) => b - a);
    const committed = requiredAcks === 0 ? 0 : (offsets[requiredAcks - 1] ?? 0);
    // A replica without the last record would report an earlier epoch, and lose against a node with older data.
    if (committed <= this.committedOffset || committed < this.#announcedAt) return false;
    this.committedOffset = committed;
    this.#skipIdleRange();
    return true;
  }

  /**
   * Returns true if the given replicas are enough to commit more writes, once they have acknowledged the
   * pending control records.
   */
  hasEnoughReplicas(requiredAcks: number, replicas: readonly ConnectedReplica[]): boolean {
    const announced = replicas.filter((replica) => this.#announced.has(replica));
    return (
      announced.length >= requiredAcks &&
      this.#previousSets.every((previous) => this.#isObsolete({ ...previous, until: 0 }, announced))
    );
  }

  /**
   * Returns true if a previous set no longer delays commits. That is the case once enough of its members have
   * received the control record that replaced the set, so that a replica without the record cannot win an
   * election.
   */
  #isObsolete(previous: PreviousSet, replicas: readonly ConnectedReplica[]): boolean {
    const own = this.ownId();
    const { requiredAcks, until } = previous;
    const ids = previous.ids.filter((id) => id === own || this.canBePromoted(id));
    const informed = ids.filter(
      (id) => id === own || replicas.some(({ member, ackOffset }) => member?.id === id && ackOffset >= until),
    );
    return informed.length >= Math.min(requiredAcks, ids.length);
  }
}
