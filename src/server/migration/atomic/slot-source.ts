// The source side of an atomic slot migration: executes the effects of migration/slot-export.ts. Sends a
// snapshot of the slots, followed by all their later changes.
import { SLOT_COUNT } from "../../../../assembly/abi.ts";
import { rangeWords, type SlotRange } from "../../../base/slot-bitmap.ts";
import { mayExportWithoutReplicas } from "../../../cluster/failover/in-sync/list-changes.ts";
import { transferStatusOf, checkCanExport } from "../../../cluster/requests/ownership-transfer.ts";
import type { Refusal } from "../../../cluster/requests/request.ts";
import type { Config } from "../../../config/config.ts";
import type { Keys } from "../../../engine/keys.ts";
import { monotonicMs, monotonicUs, nowMs, soon } from "../../../io/clock.ts";
import { afterReplies } from "../../../io/output/write-batch.ts";
import type { Log } from "../../../io/serving/log.ts";
import { SharedBytes, type LogReader } from "../../../log/shared-bytes.ts";
import {
  SlotExport,
  type ExportEffect,
  type ExportEvent,
  type ExportPhase,
  unsupportedPeerMessage,
} from "../../../migration/slot-export.ts";
import { formatIndexChange } from "../../../rdb/indexes/stored-index.ts";
import { Snapshot, type SnapshotSource } from "../../../rdb/snapshot.ts";
import { RdbWriter } from "../../../rdb/writer.ts";
import { encodeRequest } from "../../../resp/encode.ts";
import { MemorySum } from "../../base/memory-sum.ts";
import type { NodeTls } from "../../connections/tls.ts";
import { dataErrorText } from "../../persistence/snapshot-file.ts";
import type { Snapshots } from "../../persistence/snapshots.ts";
import type { StoredCatalog } from "../../persistence/stored-catalog.ts";
import type { AckWaiters } from "../../replication/ack-waiters.ts";
import type { Changes } from "../../writes/changes.ts";
import type { Pauses } from "../../writes/pauses.ts";
import type { PeerLink } from "../peer-link.ts";
import type { ClusterAccess } from "../cluster-access.ts";
import type { ExportTracker } from "./export-tracker.ts";
import { JobTimes } from "./job-times.ts";
import { openMigrationLink } from "./migration-link.ts";
import { cannotStoreText, pinnedTargetObstacle } from "./pinned-target.ts";
import { SlotLog, STORES_INDEXES } from "./slot-log.ts";

/** Time limit of one snapshot step. */
const BUDGET_US = 1000;
/** How far the snapshot may run ahead of the socket. */
const AHEAD_BYTES = 1 << 18;
/** The measurement ends early with a partial size, well before the migration would time out. */
const MAX_MEASUREMENT_MS = 3000;
/** A longer gap between two ticks is a stall of the process. */
const STALL_MS = 500;
const BYTES_PER_ITERATION = 1 << 20;

const FLUSHED = "the source was flushed";
const WRITES_PAUSED = "writes are paused on the source";
const TOO_SLOW =
  "the target cannot keep up with writes: the backlog exceeds the replica class of client-output-buffer-limit";

export interface SlotSourceParts {
  readonly config: Config;
  readonly tls: NodeTls;
  readonly keys: Keys;
  readonly changes: Changes;
  readonly exportTracker: ExportTracker;
  readonly log: Log;
  readonly pauses: Pauses;
  readonly scripting: { readonly hasPartialWrites: boolean };
  readonly snapshots: Snapshots;
  readonly storedCatalog: StoredCatalog;
  readonly waiters: AckWaiters;
}

export interface ExportSpec {
  readonly id: string;
  readonly ranges: readonly SlotRange[];
  readonly slots: readonly number[];
  readonly target: string;
  /** See `LinkRequest`. */
  readonly canUseRequirepass: boolean;
}

export class SlotSource {
  readonly machine: SlotExport;
  keysSent = 0;
  readonly times = new JobTimes();
  readonly #isMigrating = new Uint8Array(SLOT_COUNT);
  #link: PeerLink | undefined;
  #snapshot: Snapshot | undefined;
  readonly #rdb = new SharedBytes();
  readonly #rdbReader = this.#rdb.open("target")!;
  readonly #log: SlotLog;
  #logReader: LogReader | undefined;
  /** The end of the log at the last MARK. */
  #markOffset = 0;
  #isSnapshotSent = false;
  /** Set once a change could not be sent to the target. */
  #divergence: string | undefined;
  /** The highest pinned database that the target can store. */
  #highestOnTarget = 0;
  #targetStoresIndexes = false;
  /** The slots were propagated as leaving. */
  #isAnnounced: boolean;
  /** Cancels the wait for the replicas to learn that the slots are leaving. */
  #stopWaiting: (() => void) | undefined;
  #hasLoggedWait = false;
  #isScheduled = false;
  readonly #events: ExportEvent[] = [];
  #isFeeding = false;
  #tickedAtMs = monotonicMs();
  #isAbandoned = false;
  /** The memory of the slots, from which the target decides whether to evict keys. */
  #sizeBytes = 0;

  /**
   * @param onPhaseChanged called whenever the phase may have changed
   * @param phase "unconfirmed" if the target may already own the slots
   */
  constructor(
    private readonly parts: SlotSourceParts,
    private readonly cluster: ClusterAccess,
    readonly spec: ExportSpec,
    private readonly onPhaseChanged: () => void,
    phase?: ExportPhase,
  ) {
    const { id, ranges, slots } = spec;
    this.#isAnnounced = phase === "unconfirmed";
    for (const slot of slots) this.#isMigrating[slot] = 1;
    this.machine = new SlotExport(id, cluster.state.myself.id, rangeWords(ranges), monotonicMs(), phase);
    this.#log = new SlotLog(this.#isMigrating, {
      onWritten: () => this.#schedule(),
      onFlushed: () => this.#onDiverged(FLUSHED),
      admitsDatabase: (database) => {
        if (database > this.#highestOnTarget) this.#onDiverged(cannotStoreText(database));
        return database <= this.#highestOnTarget;
      },
    });
  }

  #onDiverged(reason: string): void {
    this.#divergence = reason;
    soon(() => this.stop("failed", reason)); // after the command has finished
  }

  includes(slot: number): boolean {
    return this.#isMigrating[slot] === 1;
  }

  /** Bytes of changes that were not sent yet. */
  get backlogBytes(): number {
    return this.#logReader === undefined ? 0 : this.#log.end - this.#logReader.position;
  }

  begin(): void {
    const slots = this.spec.slots.filter((slot) => this.parts.keys.pinned.countInSlot(slot) > 0);
    const sum = new MemorySum(this.parts.keys, this.machine.canStop ? slots : []);
    const endAtMs = monotonicMs() + MAX_MEASUREMENT_MS;
    const measure = (): void => {
      if (this.machine.isOver || this.#isAbandoned) return;
      const endUs = monotonicUs() + BUDGET_US;
      while (!sum.isDone && monotonicUs() < endUs) sum.step();
      if (!sum.isDone && monotonicMs() < endAtMs) return soon(measure);
      for (const bytes of sum.bytes.values()) this.#sizeBytes += bytes;
      this.#applyEffects(this.machine.begin());
    };
    measure();
  }

  /** Has no effect once the target may own the slots. */
  stop(as: "failed" | "cancelled", reason: string): void {
    this.#feed({ type: "stop", as, reason });
  }

  tick(): void {
    const previousAtMs = this.#tickedAtMs;
    this.#tickedAtMs = monotonicMs();
    if (this.#tickedAtMs - previousAtMs > STALL_MS) this.machine.onStall(this.#tickedAtMs);
    const { state } = this.cluster;
    const { slots, target } = this.spec;
    if (this.machine.canStop) {
      const refusal = checkCanExport(state, slots, target);
      if (refusal !== undefined) return this.#onRejected(refusal);
      const { hardBytes } = this.parts.config.value("client-output-buffer-limit").replica;
      if (hardBytes > 0 && this.backlogBytes > hardBytes) return this.stop("failed", TOO_SLOW);
    }
    const fate = transferStatusOf(state, slots, target);
    if (fate === "targetFailed" && !this.#hasLoggedWait) {
      this.#hasLoggedWait = true;
      this.parts.log.warn(
        `${slots.length} slots are paused, because node ${target} may have taken them before it failed. They wait until that node returns or a replica replaces it. If its shard is lost, run slotmesh recover.`,
      );
    }
    this.#feed({ type: "tick", fate });
  }

  #markGiven(): void {
    const { isMaster, state } = this.cluster;
    for (const [owner, slots] of Map.groupBy(this.spec.slots, (slot) => state.slots.owner(slot)))
      if (isMaster && owner !== undefined) this.parts.exportTracker.markGiven(slots, owner);
  }

  #awaitAnnouncement(): void {
    const { waiters } = this.parts;
    const isCommitted = waiters.requestCommit();
    const proceed = (): void => this.#feed({ type: "announced" });
    // `cluster-write-acks` keeps failed replicas listed, and moving the slots away is a remedy for such a shard.
    const isDone = (): boolean => isCommitted() || mayExportWithoutReplicas(this.cluster.state);
    if (isDone()) proceed();
    else this.#stopWaiting = waiters.watch(isDone, proceed);
  }

  #onRejected({ error }: Refusal): void {
    this.stop("failed", error.replace(/^ERR /, ""));
  }

  /** Closes the connection at shutdown, without notifications. */
  abandon(): void {
    this.#isAbandoned = true;
    this.#freeBuffers();
    this.#link?.close();
  }

  /** Queues events that arise while another one is handled. */
  #feed(event: ExportEvent): void {
    this.#events.push(event);
    if (this.#isFeeding) return;
    this.#isFeeding = true;
    const { phase } = this.machine;
    for (let next = this.#events.shift(); next !== undefined; next = this.#events.shift())
      this.#applyEffects(this.machine.step(next, monotonicMs()));
    this.#isFeeding = false;
    if (this.machine.phase !== phase) this.times.updatedAtMs = nowMs();
    this.onPhaseChanged();
  }

  #applyEffects(effects: readonly ExportEffect[]): void {
    const { slots, target } = this.spec;
    for (const effect of effects) {
      switch (effect.type) {
        case "connect":
          this.#connect();
          break;
        case "disconnect":
          this.#link?.close();
          this.#link = undefined;
          break;
        case "send":
          this.#send(
            encodeRequest(["CLUSTER", "SYNCSLOTS", ...effect.words, ...this.#positionFor(effect.words[0])]),
          );
          break;
        case "copy":
          if (this.parts.scripting.hasPartialWrites) return this.stop("failed", WRITES_PAUSED);
          this.#startSnapshot();
          break;
        case "announce":
          if (this.parts.pauses.areWritesPaused) return this.stop("failed", WRITES_PAUSED);
          this.parts.exportTracker.markLeaving(slots, target);
          this.#isAnnounced = true;
          this.cluster.prepareSave();
          this.#awaitAnnouncement();
          break;
        case "hold":
          this.#pauseSlots(effect.epoch);
          break;
        case "release":
          this.#resumeSlots(effect.isInDoubt);
          break;
        case "give":
          this.cluster.ask({ type: "giveSlots", slots, node: target, epoch: effect.epoch });
          this.tick();
          break;
        case "ended":
          this.#freeBuffers();
          if (this.machine.phase === "done") this.#markGiven();
          else if (this.#isAnnounced) this.parts.exportTracker.clearLeaving(slots);
          break;
        default:
          effect satisfies never;
      }
    }
  }

  /** TAKE names this node's last Pub/Sub message, because it can overtake that message. */
  #positionFor(subcommand: string | number | undefined): (string | number)[] {
    const { stream, publishedCount } = this.cluster.state.handovers;
    return subcommand === "TAKE" && stream !== undefined ? [stream, publishedCount] : [];
  }

  #connect(): void {
    const node = this.cluster.state.nodes.get(this.spec.target);
    const closed = (reason: string): void => this.#feed({ type: "closed", reason });
    if (node === undefined) return soon(() => closed("the target is no longer a known node"));
    const link = openMigrationLink(this.parts, this.cluster.state, node, {
      canUseRequirepass: this.spec.canUseRequirepass,
      connected: () => this.#feed({ type: "connected" }),
      onLine: (line) => {
        this.times.ackedAtMs = nowMs();
        if (this.machine.phase === "starting") this.#checkTarget(line);
        this.#feed({ type: "answered", line, lagBytes: this.#lagBytes });
      },
      drained: () => this.#pump(),
      closed: (reason) => {
        if (this.#link === link) this.#link = undefined;
        closed(reason);
      },
    });
    this.#link = link;
  }

  /** The target could not continue the deletion of an index's documents, so the transfer waits for its end. */
  get #lagBytes(): number {
    const { pinned } = this.parts.keys;
    return pinned.in(this.spec.slots).some(pinned.isDeletingDocuments)
      ? Infinity
      : this.#log.end - this.#markOffset;
  }

  /** Reads the reply to BEGIN, and stops if the target cannot store a pinned database that has keys. */
  #checkTarget(line: string): void {
    if (!line.startsWith("+OK") && unsupportedPeerMessage(line.slice(1), "Target") === undefined) return;
    this.#highestOnTarget = Number.parseInt(line.slice("+OK".length)) || 0;
    this.#targetStoresIndexes = line.endsWith(STORES_INDEXES);
    const obstacle =
      pinnedTargetObstacle(this.parts.keys, this.spec.slots, this.#highestOnTarget) ?? this.#indexObstacle();
    if (obstacle !== undefined) this.stop("failed", obstacle);
  }

  #indexObstacle(): string | undefined {
    const { pinned } = this.parts.keys;
    const isLost = (database: number): boolean =>
      pinned.hasIndexes(database) && (!this.#targetStoresIndexes || database > this.#highestOnTarget);
    const database = pinned.in(this.spec.slots).find(isLost);
    return database === undefined
      ? undefined
      : `pinned database ${database} has search indexes, which the target cannot store. The target and its replicas need slotmesh with 'cluster-pinned-databases yes'`;
  }

  /** Sends the request after all buffered changes. */
  #send(request: Uint8Array): void {
    if (this.#logReader === undefined || this.machine.phase === "unconfirmed") {
      this.#link?.send(request);
      return;
    }
    this.parts.changes.flush();
    this.#log.write(request);
    this.#markOffset = this.#log.end;
    this.#pump();
  }

  #startSnapshot(): void {
    const { changes, keys, snapshots } = this.parts;
    const { source } = snapshots;
    const keyCount = this.spec.slots.reduce((sum, slot) => sum + keys.slots.countInSlot(slot, 0), 0);
    changes.flush(); // the snapshot includes all earlier writes
    changes.log.add(this.#log);
    this.#logReader = this.#log.open("target");
    // The definitions follow the snapshot, so the target builds each index once, from complete data.
    for (const database of keys.pinned.in(this.spec.slots))
      for (const index of this.parts.storedCatalog.indexesOf(database))
        this.#log.write(encodeRequest(["ECHO", formatIndexChange({ type: "store", index })]));
    const slotSource: SnapshotSource = {
      databases: () => [
        0,
        ...keys.pinned.in(this.spec.slots).filter((each) => keys.databases.size(each) > 0),
      ],
      sizes: (database) => (database === 0 ? { keys: keyCount, expires: 0 } : source.sizes(database)),
      begin: (database, slot, rdbVersion) =>
        this.includes(keys.pinned.slotOf(database) ?? slot)
          ? source.begin(database, slot, rdbVersion)
          : undefined,
    };
    const writer = new RdbWriter(
      undefined,
      (bytes) => this.#rdb.write(bytes),
      snapshots.oldestVersion("redis"),
    );
    const origin = { createdAtMs: nowMs(), usedMemory: this.#sizeBytes, aofBase: false };
    const snapshot = new Snapshot(slotSource, writer, origin);
    this.#snapshot = snapshot;
    snapshots.add(snapshot, {
      onFailed: (error) => soon(() => this.stop("failed", dataErrorText(error))),
      onWriteWaiting: () => this.#schedule(),
    });
    this.#schedule();
  }

  #pauseSlots(epoch: number): void {
    const obstacle = this.#divergence ?? this.#indexObstacle();
    if (obstacle !== undefined) return this.stop("failed", obstacle);
    const { slots, target: node } = this.spec;
    if (this.parts.pauses.areWritesPaused) return this.stop("failed", WRITES_PAUSED);
    const result = this.cluster.ask({ type: "freezeSlots", slots, node, epoch });
    if ("error" in result) return this.#onRejected(result);
    this.#feed({ type: "held" });
  }

  #resumeSlots(isInDoubt: boolean): void {
    const { slots } = this.spec;
    const result = this.cluster.ask({ type: "releaseSlots", slots, isInDoubt });
    // After an error, the state machine retries.
    if (isInDoubt && !("error" in result)) this.#feed({ type: "released" });
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    afterReplies(() => {
      this.#isScheduled = false;
      this.#produce();
      this.#pump();
    });
  }

  #produce(): void {
    const snapshot = this.#snapshot;
    if (snapshot === undefined) return;
    const endUs = monotonicUs() + BUDGET_US;
    const hasCapacity = (): boolean =>
      snapshot.isWaitedFor || this.#rdb.end - this.#rdbReader.position < AHEAD_BYTES;
    if (!hasCapacity()) return; // `#pump` resumes it when the socket drains
    try {
      snapshot.step(() => monotonicUs() < endUs && hasCapacity());
    } catch (error) {
      return this.stop("failed", dataErrorText(error));
    }
    this.keysSent = snapshot.keysDone;
    if (!snapshot.isDone) return this.#schedule();
    this.#snapshot = undefined;
    this.parts.snapshots.remove(snapshot);
  }

  /** Sends the snapshot and then the changes, until the socket is full or the iteration's budget is spent. */
  #pump(): void {
    const link = this.#link;
    if (link === undefined || this.#logReader === undefined || this.machine.phase === "unconfirmed") return;
    for (let remaining = BYTES_PER_ITERATION; link.isWritable;) {
      const isSnapshot = !this.#isSnapshotSent;
      const [bytes, reader] = isSnapshot ? [this.#rdb, this.#rdbReader] : [this.#log, this.#logReader];
      const run = bytes.peek(reader);
      if (run.length === 0) {
        if (!isSnapshot || this.#snapshot !== undefined) break;
        this.#isSnapshotSent = true;
        this.#feed({ type: "copied" });
        return;
      }
      if (remaining <= 0) return this.#schedule();
      link.send(run);
      bytes.advance(reader, run.length);
      if (isSnapshot || reader.position <= this.#markOffset) this.machine.onProgress(monotonicMs());
      remaining -= run.length;
    }
    // A full socket resumes the snapshot through its `drained` event.
    if (this.#snapshot !== undefined && link.isWritable) this.#schedule();
  }

  #freeBuffers(): void {
    this.#stopWaiting?.();
    if (this.#snapshot !== undefined) this.parts.snapshots.remove(this.#snapshot);
    this.#snapshot = undefined;
    if (this.#logReader === undefined) return;
    this.parts.changes.log.remove(this.#log);
    this.#log.close(this.#logReader);
    this.#logReader = undefined;
    this.#rdb.close(this.#rdbReader);
  }
}
