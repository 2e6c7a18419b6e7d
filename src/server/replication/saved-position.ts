// Carries a node's place in the replication history across a restart: decides whether the data on disk has
// such a place, and restores it after loading. A saved position means only that the files contain that history up to
// that offset, which stays true whatever other nodes do meanwhile.
import type { DataPosition } from "../../cluster/options.ts";
import type { DatabaseScope } from "../../commands/databases.ts";
import type { Config } from "../../config/config.ts";
import { randomHex } from "../../io/random.ts";
import type { Log } from "../../io/serving/log.ts";
import type { StreamPosition } from "../../log/aof-position.ts";
import type { MutationLog } from "../../log/mutation-log.ts";
import { isDatabase, type KeyspaceParts } from "../../rdb/keyspace-sink.ts";
import { stagingName } from "../../rdb/staging-databases.ts";
import type { RdbOrigin } from "../../rdb/writer.ts";
import type { Backlog } from "../../replication/backlog.ts";
import { NO_EPOCH } from "../../log/position.ts";
import type { NodeRole } from "../base/role.ts";
import type { Stats } from "../base/stats.ts";
import { MAX_SAVED_BACKLOG_BYTES, type ReplicationPosition } from "../persistence/aof/position-file.ts";
import type { ReplicationMaster } from "./master.ts";
import type { ReplicationState } from "./state.ts";

type RdbPosition = NonNullable<RdbOrigin["replication"]>;

interface SavedPositionParts {
  readonly backlog: Backlog;
  readonly config: Config;
  readonly databaseScope: DatabaseScope;
  readonly keyspace: KeyspaceParts;
  readonly log: Log;
  readonly master: ReplicationMaster;
  readonly mutations: MutationLog;
  readonly role: NodeRole;
  readonly scripting: { readonly busy: unknown };
  readonly state: ReplicationState;
  readonly stats: Stats;
}

export class SavedPosition {
  /** True from loading a replica's data until `confirmRole`. */
  #isRestoredAsReplica = false;
  /** The position of the files that this process has loaded. */
  #loaded: StreamPosition | undefined;
  /** True from a start as a master until this node serves clients or is demoted. */
  #isRestartedMaster = true;

  constructor(private readonly parts: SavedPositionParts) {}

  /** Returns the position for an RDB file; undefined if there is no backlog, or before a replica's first sync. */
  forRdb(): RdbPosition | undefined {
    const { backlog, role } = this.parts;
    const { awaitsFirstSync, hasHistory, history, streamDatabase } = this.parts.state;
    if (backlog.window === 0 || !hasHistory || (role.isReplica && awaitsFirstSync)) return undefined;
    // A node that continues from the file does not know the selected database, so a master selects it again.
    if (!role.isReplica) backlog.forgetDatabase();
    return { database: role.isReplica ? streamDatabase : 0, replId: history.replId, offset: this.offset };
  }

  /**
   * The offset to save with the data. A recovering master may log the deletion of expired keys, which must not make
   * its files look as new as those of a replica.
   */
  get offset(): number {
    return this.#isRecoveringFromRestart ? (this.#loaded?.offset ?? 0) : this.parts.backlog.end;
  }

  get #isRecoveringFromRestart(): boolean {
    return this.#isRestartedMaster && this.parts.state.cluster?.state.status.kind === "recovering";
  }

  /** Returns the position for the AOF of a node that is stopping; undefined if it has none or is in doubt. */
  forAof(): ReplicationPosition | undefined {
    const { backlog, config, databaseScope, keyspace, log, state } = this.parts;
    const position = config.flag("appendonly") ? this.forRdb() : undefined;
    if (position === undefined) return undefined;
    const doubt = this.#doubt();
    if (doubt !== undefined) {
      log.notice(`Not saving the replication position: ${doubt}`);
      return undefined;
    }
    // After the restart, nothing would keep these bytes from a replica that lacks the pinned databases.
    const hasPinnedWrites = keyspace.keys.pinned.isOn && databaseScope.hasUsedOthers;
    return {
      ...position,
      previousIds: state.history.previousIds,
      keyCount: keyspace.keys.databases.total(),
      backlog: backlog.tail(hasPinnedWrites ? 0 : MAX_SAVED_BACKLOG_BYTES),
    };
  }

  /** Returns what a recovering master and the other nodes of its shard compare. */
  forComparison(): DataPosition {
    const { backlog, keyspace, state } = this.parts;
    const hasKeys = keyspace.keys.databases.total() > 0;
    if (this.#isRecoveringFromRestart) return { epoch: state.epoch, offset: this.offset, hasKeys };
    if (!state.hasHistory) return { epoch: NO_EPOCH, offset: 0, hasKeys };
    // The keys of a master's first full sync can have offset 0, but are more than an empty master has.
    return { epoch: state.epoch, offset: Math.max(backlog.findLastWrite(), hasKeys ? 1 : 0), hasKeys };
  }

  /** Call when the cluster's view has changed. */
  onRoutesChanged(): void {
    this.#isRestartedMaster &&= this.parts.state.cluster?.state.status.kind === "recovering";
  }

  /** Returns why a replay of the AOF may not give the state that the stream has at the current offset. */
  #doubt(): string | undefined {
    const { backlog, scripting, state, mutations } = this.parts;
    if (this.offset !== backlog.end) return "keys have expired during the comparison with the replicas";
    if (scripting.busy !== undefined) return "a script is still running";
    if (state.mayDifferFromStream)
      return "as a replica, this node has made its own write or skipped a command of its master";
    if (mutations.hasExcludedRecords) return "a script has excluded writes with redis.set_repl";
    // A rewrite drops the control records from the AOF, and only a full sync sends them again.
    if (state.exports.controlRecords.length > 0 || state.exports.staleSlots.size > 0)
      return "a slot migration is unfinished";
    return undefined;
  }

  /** Call before the first key of an RDB file is loaded. */
  restoreFromRdb(position: RdbPosition, isMaster: boolean): void {
    this.parts.state.history.renew(position.replId);
    this.#restore(position, new Uint8Array(0), isMaster);
  }

  /** Call after the AOF has been loaded, and before anything is logged. */
  restoreFromAof(position: ReplicationPosition, isMaster: boolean): void {
    const { keyspace, log, state, stats } = this.parts;
    const { database, keyCount, offset, previousIds, replId } = position;
    const isReproduced =
      keyspace.keys.databases.total() === keyCount &&
      stats.totals.replayErrors === 0 &&
      (isDatabase(keyspace, database) || stagingName(database) !== undefined);
    if (!isReproduced)
      return log.notice("Ignoring the saved replication position: the AOF did not reproduce the dataset");
    log.notice(`Restored the replication position ${replId}:${offset} of the AOF.`);
    state.history.renew(replId, previousIds);
    state.exports.reset(); // no export was unfinished, but not every end of an export is logged
    this.#restore(position, position.backlog, isMaster);
    state.restored = { replId, offset };
  }

  /**
   * Call when a cluster node has loaded its data. After a crash, the offset continues from the AOF's annotations,
   * so that it stays comparable with the other nodes' offsets. A replica still needs a full sync.
   */
  continueFrom(annotated: StreamPosition | undefined, isMaster: boolean): void {
    if (annotated === undefined || this.#loaded !== undefined) return;
    this.#restore({ ...annotated, database: 0 }, new Uint8Array(0), isMaster);
    this.parts.state.renewHistory();
  }

  /**
   * A master switches to a new ID, because it may have sent further writes under the old one. Its replicas can
   * still resync partially up to the file's offset.
   */
  #restore({ replId, offset, database }: RdbPosition, stream: Uint8Array, isMaster: boolean): void {
    const { backlog, config, master, state } = this.parts;
    this.#loaded = { replId, offset };
    backlog.restart(offset - stream.length);
    backlog.window = config.number("repl-backlog-size");
    backlog.write(stream);
    master.restartBacklogTtl();
    state.streamDatabase = database;
    this.#isRestoredAsReplica = !isMaster;
    if (!isMaster) return;
    master.acks.onPromoted();
    state.history.shift(randomHex(20), offset);
  }

  /**
   * Call before this node becomes a replica. A restarted master that has not served returns to the offset of its files,
   * because the deletions that it has logged must not count in a comparison.
   */
  onDemoting(): void {
    const { backlog, role, state } = this.parts;
    const hasNotServed = this.#isRestartedMaster && !role.isReplica && state.epoch !== NO_EPOCH;
    this.#isRestartedMaster = false;
    if (!hasNotServed || this.#loaded === undefined || backlog.end === this.#loaded.offset) return;
    backlog.restart(this.#loaded.offset);
    state.renewHistory();
    state.restored = undefined;
  }

  /** True if the files had keys or a position. Meaningful only at the end of the load. */
  get hasLoadedData(): boolean {
    return this.#loaded !== undefined || this.parts.keyspace.keys.databases.total() > 0;
  }

  /** Call once the role is set. A cluster replica that lacks its master's address acts as a master. */
  confirmRole(): void {
    const { backlog, role, state } = this.parts;
    if (this.#isRestoredAsReplica && !role.isReplica) state.history.shift(randomHex(20), backlog.end);
    this.#isRestoredAsReplica = false;
  }

  /**
   * True while a restarted master does not know whether it has been replaced. If it logs nothing until then,
   * it can continue as a replica of its successor.
   */
  get mayBeReplaced(): boolean {
    const { backlog, state } = this.parts;
    const view = state.cluster?.state;
    if (view?.status.kind === "recovering") return true;
    return state.restored?.offset === backlog.end && view?.isCurrent === false && view.nodes.size > 1;
  }
}
