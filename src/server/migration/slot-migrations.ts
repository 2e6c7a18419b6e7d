// Manages this node's atomic slot migrations, as source and as target. One connection from the source to the
// target carries a migration:
//
//   CLUSTER SYNCSLOTS BEGIN id source start end ...     +OK [highest pinned database] or an error; empty lines until then
//   the keys as an RDB, then their changes as commands, and among these:
//     ECHO slotmesh:select n                            the following commands belong to database n
//     ECHO slotmesh:db-index, db-unindex, db-synonyms   a pinned database's search index: see STORES_INDEXES
//     CLUSTER SYNCSLOTS MARK n                          :n epoch, once the target and its replicas caught up;
//                                                       +INDEXING lines while they index the keys for search
//     CLUSTER SYNCSLOTS TAKE epoch [stream number]      +TAKEN epoch, -EPOCH (needs another one) or an error
//
// On separate connections:
//   CLUSTER SYNCSLOTS OUTCOME id source start end ...   +TAKEN epoch, or +NEVER: the source keeps the slots
//   CLUSTER SYNCSLOTS EXPORT id target start end ...    asks the source to start; +OK or an error
//   CLUSTER SYNCSLOTS CHECK target                      +OK if the target accepts this node's credentials
//   CLUSTER SYNCSLOTS PING target                       +OK; sent to answer CHECK
//
// FENCE and DISCARD belong to key-by-key migration: see migrate/slots-in-doubt.ts.
import { EXPORTED_DATABASE } from "../../../assembly/abi.ts";
import { toUnicode } from "../../base/byte-text.ts";
import {
  addRanges,
  emptyBitmap,
  firstShared,
  rangesOf,
  rangeWords,
  type SlotRange,
  slotsIn,
} from "../../base/slot-bitmap.ts";
import type { NodeId } from "../../cluster/bus/message.ts";
import type { ClusterNode } from "../../cluster/node.ts";
import type { SlotMove } from "../../cluster/requests/atomic-migration.ts";
import { outcomeOf, checkCanExport, checkCanImport } from "../../cluster/requests/ownership-transfer.ts";
import { parseInteger, parseSlot } from "../../cluster/requests/request.ts";
import type { Client } from "../../commands/client.ts";
import type { SlotMigrationJob, SlotMigrationPhase, SlotMigrations } from "../../commands/migration.ts";
import type { CommandTable } from "../../commands/table.ts";
import type { Config } from "../../config/config.ts";
import { after, every, soon, type Timer } from "../../io/clock.ts";
import { randomHex } from "../../io/random.ts";
import type { Log } from "../../io/serving/log.ts";
import { slotsByTarget } from "../../migration/control-records.ts";
import { parsePeerRecord } from "../../migration/peer-records.ts";
import { explainDenial, type ExportPhase, unsupportedPeerMessage } from "../../migration/slot-export.ts";
import { FLUSHED, type ImportEvent, type ImportPhase } from "../../migration/slot-import.ts";
import { BAD_SLOT, ReplyError, SYNTAX } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import { type ClientConnection, connectionOf } from "../connections/client.ts";
import type { NodeTls } from "../connections/tls.ts";
import type { BlockedClients } from "../pubsub/blocked-clients.ts";
import type { DuplicateDeletions } from "./migrate/duplicate-deletions.ts";
import type { SlotsInDoubt } from "./migrate/slots-in-doubt.ts";
import type { ClusterAccess } from "./cluster-access.ts";
import { openMigrationLink } from "./atomic/migration-link.ts";
import { keptDatabaseObstacle, pinnedTargetObstacle } from "./atomic/pinned-target.ts";
import { type ExportSpec, SlotSource, type SlotSourceParts } from "./atomic/slot-source.ts";
import { SlotTarget, type SlotTargetParts } from "./atomic/slot-target.ts";

const TICK_MS = 100;
/** Timeout for the reply to EXPORT. The source itself waits half as long for the target. */
const START_TIMEOUT_MS = 20_000;
const ID = /^[0-9a-f]{40}$/;
/** Any data resets the source's timeout. */
const KEEPALIVE_NEWLINE = Uint8Array.of(10);
/** Pause between two steps that delete leftover keys before an import. */
const CLEAR_INTERVAL_MS = 2;

const EXPORT_PHASES: Readonly<Record<ExportPhase, SlotMigrationPhase>> = {
  connecting: "connecting",
  starting: "connecting",
  snapshot: "snapshot",
  streaming: "streaming",
  pausing: "transferring",
  transferring: "transferring",
  unconfirmed: "transferring",
  done: "done",
  failed: "failed",
  cancelled: "cancelled",
};

const IMPORT_PHASES: Readonly<Record<ImportPhase, SlotMigrationPhase>> = {
  snapshot: "snapshot",
  streaming: "streaming",
  transferring: "transferring",
  taken: "done",
  dropped: "failed",
  cancelled: "cancelled",
};

const FOREIGN_PROTOCOL = new ReplyError(
  "ERR slotmesh migrates slots atomically only to and from slotmesh nodes; migrate them key by key with --cluster reshard",
);

const hasOwnProtocol = (node: ClusterNode | undefined): boolean =>
  node?.dialect === "redis" || node?.dialect === "valkey";

/** Throws a ReplyError if the node is known to have its own protocol for atomic migration. */
function requireSameProtocol(node: ClusterNode | undefined): void {
  if (hasOwnProtocol(node)) throw FOREIGN_PROTOCOL;
}

interface SlotMigrationsParts {
  readonly config: Config;
  readonly tls: NodeTls;
  readonly log: Log;
  readonly table: CommandTable;
  readonly blockedClients: BlockedClients;
  readonly duplicates: DuplicateDeletions;
  readonly slotsInDoubt: SlotsInDoubt;
  readonly source: SlotSourceParts;
  readonly target: SlotTargetParts;
}

/** A client that is blocked until the targets of all its exports have accepted. */
interface StartRequest {
  readonly client: ClientConnection;
  readonly unconfirmed: Set<SlotSource>;
  writeReply(reply: Reply): void;
}

interface PeerRequest {
  readonly role: "source" | "target";
  /** The arguments after SYNCSLOTS. */
  readonly words: readonly (string | number)[];
  readonly writeReply: (reply: Reply) => void;
  /** Returns the client's error text for the peer's error. */
  readonly explain: (reason: string) => string;
}

export class NodeSlotMigrations implements SlotMigrations {
  readonly #sources = new Set<SlotSource>();
  readonly #targets = new Set<SlotTarget>();
  readonly #finishedJobs: SlotMigrationJob[] = [];
  readonly #startRequests = new Set<StartRequest>();
  /** Exported slots that still have keys on this node. */
  readonly #pendingCleanup = new Set<readonly number[]>();
  #flushes = 0;
  #timer: Timer | undefined;
  #attached: ClusterAccess | undefined;

  constructor(private readonly parts: SlotMigrationsParts) {}

  /** Upward link for all of slot migration. Undefined if cluster mode is off. */
  set cluster(cluster: ClusterAccess | undefined) {
    this.#attached =
      this.parts.duplicates.cluster =
      this.parts.slotsInDoubt.cluster =
      this.parts.source.exportTracker.cluster =
      this.parts.target.importStaging.cluster =
        cluster;
  }

  get jobs(): readonly SlotMigrationJob[] {
    const active = [...this.#sources, ...this.#targets].map((migration) => this.#jobOf(migration));
    return [...this.#finishedJobs, ...active].toSorted((a, b) => a.createdAtMs - b.createdAtMs);
  }

  migrate(client: Client, requests: readonly SlotMove[]): void {
    for (const { node, ranges } of requests) {
      const target = this.#cluster.state.nodes.get(node);
      if (!hasOwnProtocol(target)) continue;
      const obstacle = pinnedTargetObstacle(this.parts.source.keys, slotsIn(ranges), 0);
      throw obstacle === undefined ? FOREIGN_PROTOCOL : new ReplyError(`ERR ${obstacle}`);
    }
    const sources = requests.map(({ ranges, node }) =>
      this.#createExport(client, randomHex(20), ranges, node),
    );
    this.#begin(client, sources, (reply) => reply.ok());
  }

  import(client: Client, ranges: readonly SlotRange[]): void {
    const { state } = this.#cluster;
    const id = randomHex(20);
    const source = state.slots.owner(ranges[0]!.start)!;
    requireSameProtocol(source);
    this.#askPeer(client, source, {
      role: "source",
      words: ["EXPORT", id, state.myself.id, ...rangeWords(ranges)],
      writeReply: (reply) => reply.bulk(id),
      explain: (reason) =>
        unsupportedPeerMessage(reason, "Source") ?? `the source node did not start the migration: ${reason}`,
    });
  }

  /** Answers CHECK with a PING to the target, which succeeds if this node may run SYNCSLOTS there. */
  #checkAccess(client: Client, id: NodeId): void {
    const target = this.#cluster.state.nodes.get(id);
    if (target === undefined) throw new ReplyError(`ERR Unknown node ${id}`);
    requireSameProtocol(target);
    this.#askPeer(client, target, {
      role: "target",
      words: ["PING", id],
      writeReply: (later) => later.ok(),
      explain: (reason) => reason,
    });
  }

  /** Blocks the client until another node has answered a SYNCSLOTS request. */
  #askPeer(client: Client, peer: ClusterNode, { role, words, writeReply, explain }: PeerRequest): void {
    const { blockedClients } = this.parts;
    const connection = connectionOf(client);
    blockedClients.block(connection, START_TIMEOUT_MS, {
      timedOut: () => {
        throw new ReplyError(`ERR timed out waiting for the ${role} node`);
      },
      ended: () => link.close(),
    });
    const refuse = (reason: string): void =>
      blockedClients.unblockWithError(connection, new ReplyError(`ERR ${explain(explainDenial(reason))}`));
    const link = openMigrationLink(this.parts, this.#cluster.state, peer, {
      canUseRequirepass: this.#knowsRequirepass(client),
      connected: () => link.request("CLUSTER", "SYNCSLOTS", ...words),
      onLine: (line) =>
        line.startsWith("-")
          ? refuse(line.slice(1))
          : blockedClients.unblockWithReply(connection, writeReply),
      closed: refuse,
    });
  }

  /** Returns true if the client needs `requirepass` to log in, or may read the directive. */
  #knowsRequirepass(client: Client): boolean {
    const { user, connection } = connectionOf(client);
    const { rules } = user;
    const { config, table, target } = this.parts;
    const isOnlyPassword = rules.passwordHashes.size === 1 && rules.hasPassword(config.text("requirepass"));
    if (isOnlyPassword && target.clients.certificateUser(connection) !== user) return true;
    const row = table.named("config|get");
    return (
      row !== undefined &&
      table.isCallable(row) &&
      rules.selectors.some(({ commands }) => commands.allowed[row.id] === 1)
    );
  }

  isExporting(slot: number): boolean {
    return [...this.#sources].some((source) => source.includes(slot));
  }

  cancelExports(): number {
    return this.#cancel([...this.#sources]);
  }

  cancel(id: string | undefined): number {
    const isSelected = (migration: SlotSource | SlotTarget): boolean =>
      id === undefined || migration.spec.id === id;
    const targets = [...this.#targets].filter(isSelected);
    for (const target of targets) target.handleEvent({ type: "cancelled" });
    return this.#cancel([...this.#sources].filter(isSelected)) + targets.length;
  }

  #cancel(sources: readonly SlotSource[]): number {
    const active = sources.filter(({ machine }) => machine.canStop);
    for (const source of active) source.stop("cancelled", "");
    return active.length;
  }

  /** Handles CLUSTER SYNCSLOTS. Throws ReplyError. */
  sync(client: Client, words: readonly string[], reply: Reply): void {
    const connection = connectionOf(client);
    const target = [...this.#targets].find((candidate) => candidate.client === connection);
    const [subcommand = "", id = ""] = words;
    if (target !== undefined && subcommand === "MARK")
      return target.handleEvent({ type: "marked", mark: readNumber(id) });
    if (target !== undefined && subcommand === "TAKE") {
      if (words.length >= 4) target.sourcePosition = { stream: words[2]!, number: readNumber(words[3]!) };
      return target.handleEvent({ type: "takeRequested", epoch: readNumber(id) });
    }
    const record = target === undefined ? parsePeerRecord(words) : undefined;
    if (record !== undefined) {
      if (client.kind !== "master") throw FOREIGN_PROTOCOL;
      return this.parts.source.exportTracker.onPeerRecord(record);
    }
    if (target !== undefined || client.cannotBlock || !ID.test(id)) throw SYNTAX;
    switch (subcommand) {
      case "BEGIN":
        return this.#beginImport(connection, id, words[2] ?? "", readRanges(words.slice(3)));
      case "EXPORT": {
        const source = this.#createExport(client, id, readRanges(words.slice(3)), words[2] ?? "");
        return this.#begin(client, [source], (writeReply) => writeReply.ok());
      }
      case "CHECK":
        return this.#checkAccess(client, id);
      case "FENCE":
        this.parts.duplicates.fence(connection, id, words.slice(2));
        return reply.ok();
      case "DISCARD":
        this.parts.duplicates.discard(connection, id, words.slice(2));
        return reply.ok();
      case "PING":
        return reply.ok();
      case "OUTCOME":
        return reply.simple(this.#outcome(words[2] ?? "", slotsIn(readRanges(words.slice(3)))));
      default:
        throw SYNTAX;
    }
  }

  /**
   * Aborts imports of slots that this node now serves by other means. Also checks frozen exports, because the
   * bus may report the new owner before the target replies.
   */
  routesChanged(): void {
    this.parts.slotsInDoubt.routesChanged();
    for (const target of this.#targets) target.routesChanged();
    if (this.#sources.size === 0) return;
    soon(() => {
      for (const source of this.#sources) if (!source.machine.canStop) source.tick();
    });
  }

  /** Aborts all imports. Their keys stay on the sources. */
  beforeFlush(): void {
    this.#flushes++;
    for (const target of this.#targets) target.handleEvent({ type: "flushed" });
  }

  /** Call when a reserved epoch is available, or when a failover starts, which aborts migrations. */
  wake(): void {
    soon(() => {
      for (const migration of [...this.#sources, ...this.#targets]) migration.tick();
    });
  }

  stop(): void {
    for (const migration of [...this.#sources, ...this.#targets]) migration.abandon();
    this.#timer?.stop();
  }

  get #cluster(): ClusterAccess {
    if (this.#attached === undefined) throw new Error("slot migration requires cluster mode");
    return this.#attached;
  }

  #createExport(client: Client, id: string, ranges: readonly SlotRange[], target: string): SlotSource {
    const slots = slotsIn(ranges);
    const refusal = checkCanExport(this.#cluster.state, slots, target);
    if (refusal !== undefined) throw new ReplyError(refusal.error);
    const migratingSlot = this.#firstExporting(slots);
    if (migratingSlot !== undefined)
      throw new ReplyError(`ERR I am already migrating slot ${migratingSlot}.`);
    return this.#createSource({
      id,
      ranges,
      slots,
      target,
      canUseRequirepass: this.#knowsRequirepass(client),
    });
  }

  #firstExporting(slots: readonly number[]): number | undefined {
    const exporting = new Set([...this.#sources].flatMap(({ spec }) => spec.slots));
    return slots.find((slot) => exporting.has(slot));
  }

  #createSource(spec: ExportSpec, phase?: ExportPhase): SlotSource {
    const onChanged = (): void => this.#onPhaseChanged(source);
    const source = new SlotSource(this.parts.source, this.#cluster, spec, onChanged, phase);
    return source;
  }

  #launch(sources: readonly SlotSource[]): void {
    for (const source of sources) this.#sources.add(source);
    this.#ensureTimer();
    for (const source of sources) source.begin();
  }

  #begin(client: Client, sources: readonly SlotSource[], writeReply: (reply: Reply) => void): void {
    const connection = connectionOf(client);
    const startRequest = { client: connection, unconfirmed: new Set(sources), writeReply };
    this.#startRequests.add(startRequest);
    this.parts.blockedClients.block(connection, 0, {
      // If the request is still pending, the client was refused or has disconnected.
      ended: () => void (this.#startRequests.delete(startRequest) && this.#cancel(sources)),
    });
    this.#launch(sources);
  }

  /** Takes over the client's connection for an import. */
  #beginImport(client: ClientConnection, id: string, source: string, ranges: readonly SlotRange[]): void {
    const slots = slotsIn(ranges);
    const { blockedClients } = this.parts;
    blockedClients.block(client, 0, {});
    const { connection } = client;
    const flushes = this.#flushes;
    const refuse = (text: string): void => blockedClients.unblockWithError(client, new ReplyError(text));
    const begin = (): void => {
      if (connection.isClosed) return;
      if (this.#flushes > flushes) return refuse(FLUSHED);
      const { state } = this.#cluster;
      const refusal =
        checkCanImport(state, slots, source)?.error ??
        keptDatabaseObstacle(this.parts.source.keys, state, slots);
      if (refusal !== undefined) return refuse(refusal);
      // The slots belong to this source, so it has abandoned any earlier export of them.
      this.#abortImports(slots, {
        type: "closed",
        reason: "the source started a new migration of these slots",
      });
      if (!this.parts.target.importStaging.clearStep(slots)) {
        connection.send(KEEPALIVE_NEWLINE);
        after(CLEAR_INTERVAL_MS, begin);
        return;
      }
      this.parts.target.clients.remove(client);
      const spec = { id, ranges, slots, source };
      const onChanged = (): void => this.#onPhaseChanged(target);
      const target = new SlotTarget(this.parts.target, this.#cluster, spec, connection, onChanged);
      this.#targets.add(target);
      this.#ensureTimer();
    };
    soon(begin); // the connection can change its handler only after the current batch
  }

  /** Answers OUTCOME. Slots that were not taken yet never will be. Throws if a third node owns them. */
  #outcome(source: string, slots: readonly number[]): string {
    // The previous node at this address may have taken the slots, and may return with its files.
    if (this.#cluster.state.addressCheck !== undefined)
      throw new ReplyError("ERR this node is new, and is not the target of the migration");
    this.#abortImports(slots, { type: "outcomeRequested" });
    const outcome = outcomeOf(this.#cluster.state, slots, source);
    if (outcome === undefined) throw new ReplyError("ERR the slots are a third node's");
    const isCommitted =
      this.#cluster.state.status.kind !== "recovering" && this.parts.target.claims.isCommitted();
    if (outcome !== "NEVER" && !isCommitted)
      throw new ReplyError("TRYAGAIN a replica of the target has not confirmed the transfer yet");
    return outcome;
  }

  #abortImports(slots: readonly number[], event: ImportEvent): void {
    const affected = new Set(slots);
    for (const target of this.#targets)
      if (target.spec.slots.some((slot) => affected.has(slot))) target.handleEvent(event);
  }

  /**
   * Call after startup or promotion. Slots whose ownership transfer was interrupted are not served until the
   * target reports whether it took them.
   */
  recover(): void {
    this.parts.target.importStaging.recover();
    this.parts.target.claims.restart();
    const pendingTransfers = this.parts.source.exportTracker.recover();
    this.#attached?.afterStep(() => {
      const { state } = this.#cluster;
      const unresolved = new Map([...state.slots.leaving, ...pendingTransfers]);
      for (const [target, slots] of slotsByTarget(unresolved)) this.#resolveOwnership(slots, target);
    });
  }

  /** Call before the node becomes a replica: its master decides which keys are deleted. */
  cancelDeletions(): void {
    this.parts.source.exportTracker.deletions.cancel();
    this.parts.target.importStaging.cancelDeletions();
  }

  #resolveOwnership(slots: readonly number[], target: NodeId): void {
    const isAlreadyLeaving = slots.every((slot) => this.#cluster.state.slots.leaving.has(slot));
    if (!isAlreadyLeaving && "error" in this.#cluster.ask({ type: "freezeSlots", slots, node: target }))
      return;
    this.parts.source.exportTracker.markLeaving(slots, target);
    const spec = { id: randomHex(20), ranges: rangesOf(slots), slots, target, canUseRequirepass: true };
    this.#launch([this.#createSource(spec, "unconfirmed")]);
  }

  #onPhaseChanged(migration: SlotSource | SlotTarget): void {
    if (migration instanceof SlotSource) this.#resolveStartRequests(migration);
    if (!migration.machine.isOver) return;
    const isKnown =
      migration instanceof SlotSource ? this.#sources.delete(migration) : this.#targets.delete(migration);
    if (!isKnown) return;
    if (migration instanceof SlotSource && migration.machine.phase === "done")
      this.#pendingCleanup.add(migration.spec.slots);
    const job = this.#jobOf(migration);
    this.#finishedJobs.push(job);
    this.#logOutcome(job, migration.spec.slots.length);
    const maxLength = this.parts.config.number("cluster-slot-migration-log-max-len");
    this.#finishedJobs.splice(0, Math.max(0, this.#finishedJobs.length - maxLength));
  }

  #logOutcome({ id, operation, source, target, phase, message }: SlotMigrationJob, slotCount: number): void {
    const where = operation === "export" ? `to ${target}` : `from ${source}`;
    const text = `Slot migration ${id} of ${slotCount} slots ${where}: ${phase}${message && `, ${message}`}`;
    this.parts.log.write(phase === "failed" ? "warning" : "notice", text);
  }

  /** Replies once all targets have accepted. One refusal cancels all exports of the request. */
  #resolveStartRequests(source: SlotSource): void {
    const { phase, message } = source.machine;
    if (phase === "connecting" || phase === "starting") return;
    const { blockedClients } = this.parts;
    const error = `ERR ${message || "the slot migration was cancelled"}`;
    for (const startRequest of this.#startRequests) {
      if (!startRequest.unconfirmed.delete(source)) continue;
      if (phase === "failed" || phase === "cancelled")
        blockedClients.unblockWithError(startRequest.client, new ReplyError(error));
      else if (startRequest.unconfirmed.size === 0) {
        this.#startRequests.delete(startRequest);
        blockedClients.unblockWithReply(startRequest.client, startRequest.writeReply);
      }
    }
  }

  #jobOf(migration: SlotSource | SlotTarget): SlotMigrationJob {
    const { id, ranges } = migration.spec;
    const { id: self } = this.#cluster.state.myself;
    const { times, machine } = migration;
    const endedAtMs = machine.isOver ? times.updatedAtMs : undefined;
    const job = { id, ranges, ...times, endedAtMs, message: toUnicode(machine.message), retries: 0 };
    if (migration instanceof SlotSource) {
      const { keysSent, backlogBytes, spec } = migration;
      const { phase, pauseMs } = migration.machine;
      const progress = { phase: EXPORT_PHASES[phase], keysSent, backlogBytes, pauseMs };
      return { ...job, ...progress, operation: "export", source: self, target: spec.target };
    }
    const progress = {
      phase: IMPORT_PHASES[migration.machine.phase],
      keysSent: 0,
      backlogBytes: 0,
      pauseMs: 0,
    };
    return { ...job, ...progress, operation: "import", source: migration.spec.source, target: self };
  }

  /**
   * Clears the leaving mark once the exported keys are deleted, or a new master is responsible for them. The keys
   * reach the staging database shortly after the transfer. A later export of the same slot still needs the mark.
   */
  #checkCleanup(slots: readonly number[]): void {
    const { exportTracker, keys, pauses } = this.parts.source;
    if (pauses.areWritesPaused) return;
    const { isMaster, state } = this.#cluster;
    const isServed = (slot: number): boolean =>
      state.slots.owner(slot) === state.myself || state.slots.importing.has(slot);
    const hasKeys = (slot: number): boolean =>
      keys.pinned.countMigrating(slot, EXPORTED_DATABASE) > 0 ||
      (!isServed(slot) && keys.pinned.countInSlot(slot) > 0);
    if ((isMaster && slots.some(hasKeys)) || this.#firstExporting(slots) !== undefined) return;
    this.#pendingCleanup.delete(slots);
    exportTracker.clearLeaving(slots);
  }

  /** The timer runs only while there is work. */
  #ensureTimer(): void {
    this.#timer ??= every(TICK_MS, () => {
      for (const migration of [...this.#sources, ...this.#targets]) migration.tick();
      for (const slots of this.#pendingCleanup) this.#checkCleanup(slots);
      if (this.#sources.size + this.#targets.size + this.#pendingCleanup.size > 0) return;
      this.#timer?.stop();
      this.#timer = undefined;
    });
  }
}

function readNumber(word: string): number {
  const number = parseInteger(word);
  if (number === undefined || number < 0) throw SYNTAX;
  return number;
}

/**
 * Parses start and end pairs. Rejects overlaps, which limits the result to 16384 slots. Throws ReplyError.
 */
function readRanges(words: readonly string[]): readonly SlotRange[] {
  const numbers = words.map(parseSlot);
  if (numbers.length === 0 || numbers.length % 2 === 1) throw SYNTAX;
  const ranges: SlotRange[] = [];
  const chosen = emptyBitmap();
  for (let i = 0; i < numbers.length; i += 2) {
    const [start, end] = [numbers[i], numbers[i + 1]];
    if (start === undefined || end === undefined || start > end) throw BAD_SLOT;
    const range = [{ start, end }];
    if (firstShared(chosen, range) !== undefined) throw BAD_SLOT;
    addRanges(chosen, range);
    ranges.push(...range);
  }
  return ranges;
}
