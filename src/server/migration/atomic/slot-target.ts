// The target side of an atomic slot migration: executes the effects of migration/slot-import.ts. The source
// sends an RDB of the slots and then commands, which run in the staging database.
import { IMPORTING_DATABASE } from "../../../../assembly/abi.ts";
import type { SlotRange } from "../../../base/slot-bitmap.ts";
import { checkCanImport } from "../../../cluster/requests/ownership-transfer.ts";
import type { StreamPosition } from "../../../cluster/state/handovers.ts";
import type { DatabaseScope } from "../../../commands/databases.ts";
import type { PinnedDatabases } from "../../../engine/keyspace/pinned-databases.ts";
import { importingDatabase, isImporting } from "../../../engine/keyspace/staging.ts";
import { monotonicMs, nowMs, soon } from "../../../io/clock.ts";
import type { Connection } from "../../../io/sockets.ts";
import { SlotImport, type ImportEffect, type ImportEvent } from "../../../migration/slot-import.ts";
import { RdbError } from "../../../rdb/errors.ts";
import { databaseOfChange, parseIndexChange } from "../../../rdb/indexes/stored-index.ts";
import { ReplyError } from "../../../resp/errors.ts";
import type { Conditions } from "../../base/conditions.ts";
import type { ClientConnection } from "../../connections/client.ts";
import type { Clients } from "../../connections/clients.ts";
import { createStreamClient } from "../../execution/stream-client.ts";
import type { StoredCatalog } from "../../persistence/stored-catalog.ts";
import type { Pauses } from "../../writes/pauses.ts";
import type { ClusterAccess } from "../cluster-access.ts";
import type { ImportClaims } from "./import-claims.ts";
import { type ImportIndexingParts, measureImportWork } from "./import-indexing.ts";
import type { ImportSnapshotLoader, ImportStaging } from "./import-staging.ts";
import { JobTimes } from "./job-times.ts";
import { SELECT_RECORD, STORES_INDEXES } from "./slot-log.ts";

/** A slow target can need longer for the socket's buffers than the source's timeout, so it reports its progress. */
const KEEPALIVE_BYTES = 1 << 18;
/** An import outlasts a shorter failure of the AOF. This expires before the timeout for an idle source. */
const MAX_AOF_FAILURE_MS = 8000;

const FOREIGN_DATABASE = "the database is not part of this migration";

const encoder = new TextEncoder();

export interface SlotTargetParts extends ImportIndexingParts {
  readonly backlog: { readonly end: number };
  readonly claims: ImportClaims;
  readonly importStaging: ImportStaging;
  readonly clients: Clients;
  readonly conditions: Conditions;
  readonly databaseScope: DatabaseScope;
  readonly pauses: Pauses;
  readonly persistence: { requestSave(): () => boolean };
  readonly pinned: PinnedDatabases;
  readonly storedCatalog: StoredCatalog;
}

export interface ImportSpec {
  readonly id: string;
  readonly ranges: readonly SlotRange[];
  readonly source: string;
  readonly slots: readonly number[];
}

export class SlotTarget {
  readonly machine: SlotImport;
  /** Runs the commands after the RDB, and those that build large collections. */
  readonly client: ClientConnection;
  readonly #loader: ImportSnapshotLoader;
  /** The pinned databases that this import accepts. */
  readonly #databases: readonly number[];
  /** The source's last Pub/Sub message before TAKE. */
  sourcePosition: StreamPosition | undefined;
  readonly times = new JobTimes();
  /** True during the ownership transfer. */
  #isTaking = false;
  #bytesSinceKeepalive = 0;
  #aofWorkedAtMs = monotonicMs();
  /** The replication offset at the last MARK. */
  #markOffset = 0;
  /** True once the AOF has what the last MARK or TAKE requires. */
  #isOnDisk = (): boolean => true;
  /** From the first MARK on: true once the RDB file of a node without an AOF has the keys. */
  #isSaved: (() => boolean) | undefined;

  /** @param onPhaseChanged called whenever the phase may have changed */
  constructor(
    private readonly parts: SlotTargetParts,
    private readonly cluster: ClusterAccess,
    readonly spec: ImportSpec,
    private readonly connection: Connection,
    private readonly onPhaseChanged: () => void,
  ) {
    const { importStaging, clients, pinned } = parts;
    this.#databases = this.#canStorePinned
      ? pinned.in(spec.slots).filter((each) => each <= pinned.highest)
      : [];
    // A source can be declared failed and replaced after half the node timeout at the earliest.
    this.machine = new SlotImport(cluster.state.options.nodeTimeoutMs / 2, monotonicMs());
    importStaging.clearNow(spec.slots);
    this.client = createStreamClient(clients, connection, {
      stopped: (cause) => this.handleEvent({ type: "failed", reason: `the source sent ${cause}` }),
      controlRecord: (text) => (text.startsWith(SELECT_RECORD) ? this.#select(text) : this.#stageIndex(text)),
    });
    this.client.database = IMPORTING_DATABASE;
    this.#loader = importStaging.open(this.client, (rest) => this.#run(rest));
    connection.handler = {
      received: (bytes) => {
        this.#reportProgress(bytes.length);
        this.#received(bytes);
      },
      closed: () => this.handleEvent({ type: "closed", reason: "the source closed the connection" }),
    };
    const mark = this.#canStorePinned ? STORES_INDEXES : "";
    this.#send(this.#databases.length === 0 ? "+OK" : `+OK ${pinned.highest}${mark}`);
  }

  get #canStorePinned(): boolean {
    return this.parts.pinned.isOn && this.parts.pinned.obstacle === undefined;
  }

  /** Throws RdbError. */
  #select(text: string): void {
    const database = Number(text.slice(SELECT_RECORD.length));
    if (database !== 0 && !this.#databases.includes(database)) throw new RdbError(FOREIGN_DATABASE);
    if (database !== 0) this.parts.databaseScope.hasUsedOthers = true;
    this.client.database = importingDatabase(database);
  }

  /** Throws RdbError. Ignores the other control records, which the source has logged for its replicas. */
  #stageIndex(text: string): void {
    const change = parseIndexChange(text);
    if (change === undefined) return;
    if (!this.#databases.includes(databaseOfChange(change))) throw new RdbError(FOREIGN_DATABASE);
    const database = importingDatabase(databaseOfChange(change));
    this.parts.storedCatalog.apply(
      change.type === "remove"
        ? { ...change, database }
        : { ...change, index: { ...change.index, database } },
    );
  }

  tick(): void {
    const { source, slots } = this.spec;
    const reason = checkCanImport(this.cluster.state, slots, source)?.error ?? this.#checkDisk();
    if (this.#isSaving) this.machine.onData(monotonicMs()); // the source has nothing to send until the reply
    this.handleEvent(reason === undefined ? { type: "tick" } : { type: "failed", reason });
  }

  get #isSaving(): boolean {
    return this.#isSaved?.() === false;
  }

  /** Returns the reason to give up. The transfer waits for the disk, and would otherwise wait forever. */
  #checkDisk(): string | undefined {
    const { aofError, hasSaveFailed } = this.parts.conditions;
    if (this.#isSaving && hasSaveFailed.value) return "the target cannot save its RDB file: see its log";
    if (aofError === undefined) this.#aofWorkedAtMs = monotonicMs();
    const hasFailed = monotonicMs() - this.#aofWorkedAtMs > MAX_AOF_FAILURE_MS;
    return hasFailed ? `the target cannot write its AOF: ${aofError}` : undefined;
  }

  routesChanged(): void {
    if (!this.#isTaking) this.tick();
  }

  /** Closes the connection at shutdown, without notifications. */
  abandon(): void {
    this.connection.close();
  }

  #reportProgress(bytes: number): void {
    this.#bytesSinceKeepalive += bytes;
    if (this.#bytesSinceKeepalive < KEEPALIVE_BYTES) return;
    this.#bytesSinceKeepalive = 0;
    this.#send("");
  }

  #received(bytes: Uint8Array): void {
    this.times.ackedAtMs = nowMs();
    this.machine.onData(monotonicMs());
    if (this.machine.isOver) return;
    // The log must not grow during a pause: a failover candidate needs all of it.
    if (this.parts.pauses.areWritesPaused)
      return this.handleEvent({ type: "failed", reason: "writes are paused on the target" });
    if (this.#databases.length > 0 && !this.#canStorePinned)
      return this.handleEvent({ type: "failed", reason: "the target can no longer store pinned databases" });
    if (this.#loader.done) return this.#run(bytes);
    if (this.#loader.mustWait) return this.#retryLater(bytes);
    try {
      this.parts.importStaging.run(() => this.#loader.feed(bytes));
    } catch (error) {
      if (!(error instanceof RdbError) && !(error instanceof ReplyError)) throw error;
      this.handleEvent({ type: "failed", reason: error.message });
    }
  }

  /** Pauses the stream until a running snapshot has written the value that the stream extends. */
  #retryLater(bytes: Uint8Array): void {
    this.connection.pauseInput();
    soon(() => {
      this.connection.resumeInput();
      this.#received(bytes);
    });
  }

  /** Runs the commands that follow the RDB. */
  #run(bytes: Uint8Array): void {
    if (this.machine.phase === "snapshot") {
      this.handleEvent({ type: "copied" });
      this.cluster.prepareSave();
    }
    this.parts.importStaging.apply(this.client, bytes);
    // A real source never sends SELECT.
    if (!isImporting(this.client.database))
      this.handleEvent({ type: "failed", reason: "the source selected another database" });
  }

  handleEvent(event: ImportEvent): void {
    const { phase } = this.machine;
    // The source will delete keys of any age, so MARK waits for an fsync under every policy. Only recent
    // writes follow, and `appendfsync` decides whether TAKE waits for them.
    if (event.type === "marked" || event.type === "takeRequested")
      this.#isOnDisk = this.parts.waiters.syncAof(event.type === "marked");
    if (event.type === "marked") {
      this.#markOffset = this.parts.backlog.end;
      this.#isSaved ??= this.parts.persistence.requestSave();
    }
    this.#applyEffects(this.machine.step(event, monotonicMs()));
    if (this.machine.phase !== phase) this.times.updatedAtMs = nowMs();
    this.onPhaseChanged();
  }

  #applyEffects(effects: readonly ImportEffect[]): void {
    const { importStaging, waiters } = this.parts;
    const { slots, source } = this.spec;
    for (const effect of effects) {
      switch (effect.type) {
        case "send":
          this.#send(effect.line);
          break;
        case "waitForReplicas":
          waiters.whenAcknowledged(
            effect.withinMs,
            () => this.#isOnDisk() && !this.#isSaving,
            (isAcknowledged) => this.handleEvent({ type: isAcknowledged ? "replicasCaughtUp" : "lagging" }),
          );
          break;
        case "measureIndexing":
          this.handleEvent({
            type: "indexingMeasured",
            work: measureImportWork(this.parts, this.#markOffset),
          });
          break;
        case "reserve": {
          const result = this.cluster.ask({ type: "reserveEpoch", slots, from: source });
          this.handleEvent({
            type: "reserved",
            epoch: "error" in result ? undefined : Number(result.status),
          });
          break;
        }
        case "take": {
          const position = this.sourcePosition;
          this.#isTaking = true;
          const result = this.cluster.ask({
            type: "takeSlots",
            slots,
            source,
            epoch: effect.epoch,
            position,
          });
          this.#isTaking = false;
          this.handleEvent({ type: "answered", refusal: "error" in result ? result.error : undefined });
          break;
        }
        case "adopt":
          importStaging.commit(slots);
          this.parts.claims.log(this.cluster.state.myself, slots);
          break;
        case "confirm":
          this.#confirm(effect.line);
          break;
        case "discard":
          this.#loader.abandon();
          importStaging.discard(slots);
          this.cluster.ask({ type: "cancelReservations", slots, from: source });
          break;
        case "ended":
          this.#close();
          break;
        default:
          effect satisfies never;
      }
    }
  }

  /** If the source stops waiting and closes the connection, it asks again with OUTCOME. */
  #confirm(line: string): void {
    const { claims, waiters } = this.parts;
    const confirm = (): void => {
      this.#send(line);
      this.#close();
    };
    if (claims.isCommitted()) return confirm();
    const stop = waiters.watch(claims.isCommitted, confirm);
    this.connection.handler = { received: () => {}, closed: () => stop() && this.#close() };
  }

  #close(): void {
    this.client.end();
    this.client.closed(); // the connection reports its close only to this object
  }

  #send(line: string): void {
    this.connection.send(encoder.encode(`${line}\r\n`));
  }
}
