// The source side of MIGRATE. It blocks only its own client and writes to its keys (keys-in-flight.ts). When
// the target has replied, the acknowledged keys are deleted together, as by DEL.
import { RDB_VERSION } from "../../../../assembly/rdb/format.ts";
import type { NodeTls } from "../../connections/tls.ts";
import type { Client } from "../../../commands/client.ts";
import type { MigrateRequest, Migration } from "../../../commands/migration.ts";
import type { MovingKeys } from "../../../engine/moving-keys.ts";
import { RequestWriter } from "../../../resp/request-writer.ts";
import type { Changes } from "../../writes/changes.ts";
import { type ClientConnection, connectionOf } from "../../connections/client.ts";
import type { Gates } from "../../base/gates.ts";
import type { Pauses } from "../../writes/pauses.ts";
import type { Snapshots } from "../../persistence/snapshots.ts";
import type { BlockedKeys } from "../../pubsub/blocked-keys.ts";
import type { ExecutionFrame } from "../../writes/frame.ts";
import type { KeyFeed } from "../../writes/key-feed.ts";
import type { BlockedClients } from "../../pubsub/blocked-clients.ts";
import { Deadlines } from "../../../io/deadlines.ts";
import type { KeyspaceParts } from "../../../rdb/keyspace-sink.ts";
import { Emitter } from "../../base/emitter.ts";
import { isForeign } from "../../../cluster/node.ts";
import type { Config } from "../../../config/config.ts";
import { contained } from "../../../io/fault-domain.ts";
import type { Log } from "../../../io/serving/log.ts";
import type { Connection } from "../../../io/sockets.ts";
import { DuplicateDeletions, type DuplicateDeletionsParts } from "./duplicate-deletions.ts";
import { LinkNames } from "./link-names.ts";
import { SlotsInDoubt } from "./slots-in-doubt.ts";
import { KeysInFlight } from "./keys-in-flight.ts";
import { TargetLinks } from "./target-links.ts";
import { RestoreEncoder } from "./restore-encoder.ts";
import { type Outcome, Transfer, type TransferHost } from "./transfer.ts";

/** Idle request writers kept for reuse. */
const SPARE_WRITERS = 4;

interface MigrationParts extends DuplicateDeletionsParts {
  readonly config: Config;
  readonly log: Log;
  readonly keyspace: KeyspaceParts;
  readonly tls: NodeTls;
  readonly changes: Changes;
  readonly gates: Gates;
  readonly feed: KeyFeed;
  readonly blockedClients: BlockedClients;
  readonly frame: ExecutionFrame;
  readonly blocking: BlockedKeys;
  readonly pauses: Pauses;
  readonly snapshots: Snapshots;
}

interface MigrateJob {
  readonly client: ClientConnection;
  readonly transfer: Transfer;
  readonly keys: MovingKeys;
  readonly slot: number;
  /** True once keys may have left this node. */
  hasSent: boolean;
}

export class NodeMigration implements Migration {
  readonly inFlight: KeysInFlight;
  readonly slotsInDoubt: SlotsInDoubt;
  readonly duplicates: DuplicateDeletions;
  /** Emitted when keys stop being in flight while writes are paused. A manual failover waits for that. */
  readonly settledWhilePaused = new Emitter();
  /** Emitted before a MIGRATE sends its keys. */
  readonly starting = new Emitter();
  readonly #links = new TargetLinks();
  readonly #names = new LinkNames();
  readonly #deadlines = new Deadlines();
  readonly #jobs = new Set<MigrateJob>();
  readonly #writers: RequestWriter[] = [];

  constructor(private readonly parts: MigrationParts) {
    this.inFlight = new KeysInFlight(parts.gates, parts.keyspace.keys);
    this.slotsInDoubt = new SlotsInDoubt({
      ...parts,
      inFlight: this.inFlight,
      keys: parts.keyspace.keys,
      names: this.#names,
    });
    this.duplicates = new DuplicateDeletions(parts);
  }

  get cachedLinkCount(): number {
    return this.#links.count;
  }

  begin(client: Client, request: MigrateRequest): void {
    this.starting.emit();
    const connection = connectionOf(client);
    const { database } = client;
    this.parts.blockedClients.block(connection, 0, {});
    this.inFlight.add(request.keys);
    const host: TransferHost = {
      connect: () => this.#connect(request),
      links: this.#links,
      deadlines: this.#deadlines,
      dependsOnVersion: () => this.parts.snapshots.oldestVersion("redis") !== RDB_VERSION,
      createEncoder: (isSelected: boolean, rdbVersion: number) => {
        job.hasSent = true;
        const writer = this.#writers.pop() ?? new RequestWriter();
        return new RestoreEncoder(this.parts.keyspace, writer, database, request, isSelected, rdbVersion);
      },
      // Reading a key may expire it, which is a write.
      encodeStep: (encoder: RestoreEncoder) => this.parts.frame.run(() => encoder.step()),
      releaseEncoder: (encoder: RestoreEncoder) => {
        encoder.close();
        encoder.writer.reset();
        if (this.#writers.length < SPARE_WRITERS) this.#writers.push(encoder.writer);
      },
    };
    // The target may have stored the keys after its part of a backup's cut, so they stay until this node's part.
    const transfer = new Transfer(host, request, (outcome) =>
      this.parts.pauses.runOutsideWriteHold(() => {
        if (this.#jobs.delete(job)) this.#end(job, database, request, outcome);
      }),
    );
    request.keys.rewind();
    const slot = this.parts.keyspace.keys.slotOf(request.keys.next);
    const job: MigrateJob = { client: connection, transfer, keys: request.keys, slot, hasSent: false };
    this.#jobs.add(job);
    transfer.begin();
  }

  /** Call on becoming a replica: the master's dataset replaces the keys in flight. */
  abort(): void {
    const jobs = [...this.#jobs];
    this.#jobs.clear();
    for (const { client, transfer, keys } of jobs) {
      transfer.abort();
      this.#removeFromFlight(keys);
      this.parts.blockedClients.unblockForRoleChange(client);
    }
    if (jobs.length > 0) this.#onKeysSettled();
  }

  stop(): void {
    for (const { transfer } of this.#jobs) transfer.abort();
    this.#jobs.clear();
    this.#links.stop();
    this.#names.stop();
    this.#deadlines.stop();
    this.slotsInDoubt.stop();
  }

  #connect(request: MigrateRequest): Promise<Connection> {
    const { host, port, timeoutMs } = request;
    const opening = this.parts.tls.connect("tls-cluster", host, port, timeoutMs);
    const state = this.slotsInDoubt.cluster?.state;
    // The host is not compared, because the request may use another name or address of the target.
    const isTarget = (id: string): boolean => {
      const node = state!.nodes.get(id);
      return node !== undefined && !isForeign(node) && (node.port === port || node.otherPort === port);
    };
    if (state?.slots.migrating.values().some(isTarget) !== true) return opening;
    return new Promise((resolve, reject) => {
      const assignName = (connection: Connection): void =>
        resolve(this.#names.assign(connection, state.myself.id, request));
      opening.then(contained(assignName), reject);
    });
  }

  #end(
    { client, keys, slot, hasSent }: MigrateJob,
    database: number,
    request: MigrateRequest,
    outcome: Outcome,
  ): void {
    const { parts } = this;
    const { error } = outcome;
    parts.frame.run(() => {
      if (error !== undefined) keys.keepUnacknowledged(outcome.acknowledged);
      if (!request.copy) this.#delete(client, database, keys, outcome.acknowledged.length);
      if (hasSent && (error !== undefined || request.copy)) this.slotsInDoubt.add(slot);
      this.#removeFromFlight(keys);
      if (error === undefined) parts.blockedClients.unblockAfterWrite(client, (reply) => reply.ok());
      else parts.blockedClients.unblockWithError(client, error);
      this.#onKeysSettled();
    });
  }

  #delete(client: ClientConnection, database: number, keys: MovingKeys, replyCount: number): void {
    const { changes, feed, keyspace, snapshots } = this.parts;
    const { memory } = keyspace;
    // A snapshot that started after this MIGRATE was admitted has not written these keys yet.
    if (!snapshots.isEmpty) for (const key of keys.sent()) snapshots.prepare(key, true);
    memory.database = database;
    const count = keys.drop(replyCount);
    if (count > 0) feed.currentClient = client;
    changes.handleEvents();
    if (count === 0) return;
    changes.sinceSave += count;
    if (changes.isLogged) {
      const deleted = keys.deletedKeys();
      memory.slot = keyspace.keys.slotOf(deleted[0]!); // in cluster mode all keys share the slot
      changes.propagate(database, ["DEL", ...deleted]);
    }
    feed.currentClient = undefined;
  }

  #onKeysSettled(): void {
    const { blocking, pauses } = this.parts;
    blocking.retryPostponed();
    if (pauses.areWritesPaused) this.settledWhilePaused.emit();
  }

  #removeFromFlight(keys: MovingKeys): void {
    this.inFlight.remove(keys);
    keys.close();
  }
}
