// The DEBUG subcommands that affect the node instead of a key.
import { STATE_LIST_PACKED_THRESHOLD } from "../../../assembly/abi.ts";
import type { Debugging } from "../../commands/administration.ts";
import type { Client } from "../../commands/client.ts";
import { blockMs, soon } from "../../io/clock.ts";
import { MEMORY_CEILING } from "../../engine/ceiling.ts";
import { OUT_OF_MEMORY } from "../../resp/errors.ts";
import { connectionOf } from "../connections/client.ts";
import { parseMemory } from "../../config/kinds.ts";
import { StartError } from "../../io/serving/start-error.ts";
import type { Parts } from "./parts.ts";

type DebugParts = Parts<
  | "log"
  | "memory"
  | "rdb"
  | "status"
  | "conditions"
  | "cron"
  | "clients"
  | "expiry"
  | "blockedClients"
  | "scripting"
  | "snapshots"
  | "aof"
  | "databases"
  | "backlog"
  | "role"
  | "replication"
  | "cluster"
>;

/** The maximum size of a list element. */
const MAX_PACKED_THRESHOLD_BYTES = 2n ** 32n - 2n ** 20n;

export class NodeDebugging implements Debugging {
  constructor(private readonly parts: DebugParts) {}

  /** Undoes every DEBUG subcommand that changes how the node behaves. */
  restoreDefaults(): void {
    const { cluster, memory, rdb, scripting } = this.parts;
    this.expiresActively = true;
    this.isCronPaused = false;
    this.delayAppends(0);
    this.setReplyPeakResetInterval();
    memory.setU32(STATE_LIST_PACKED_THRESHOLD, 0);
    rdb.skipsChecksums = false;
    scripting.allowsAll = false;
    cluster?.dropMessages(-1);
  }

  get isLoading(): boolean {
    return this.parts.conditions.isLoading;
  }

  get expiresActively(): boolean {
    return this.parts.expiry.isEnabled;
  }

  set expiresActively(isOn: boolean) {
    this.parts.expiry.isEnabled = isOn;
  }

  get isCronPaused(): boolean {
    return this.parts.cron.isPaused;
  }

  set isCronPaused(isPaused: boolean) {
    this.parts.cron.isPaused = isPaused;
  }

  delayAppends(ms: number): void {
    this.parts.aof.writer.writeDelayMs = ms;
  }

  setReplyPeakResetInterval(everyMs?: number): void {
    this.parts.clients.peakResetMs = everyMs;
  }

  beforeWrite(key: Uint8Array, valueBytes: number): void {
    if (this.parts.memory.ceiling.headroomBytes < key.length + 2 * valueBytes) throw OUT_OF_MEMORY;
    this.parts.snapshots.prepare(key, true);
    this.parts.aof.stream.onUnloggedWrite();
  }

  setPackedThreshold(text: string): boolean {
    const bytes = parseMemory(text);
    if (bytes === undefined || bytes > MAX_PACKED_THRESHOLD_BYTES) return false;
    this.parts.memory.setU32(STATE_LIST_PACKED_THRESHOLD, Number(bytes));
    return true;
  }

  changeReplicationId(): void {
    this.parts.log.warn("Changing replication IDs after receiving DEBUG CHANGE-REPL-ID");
    this.parts.replication.state.renewHistory();
  }

  propagateToReplicas(parts: readonly Uint8Array[]): void {
    const { master } = this.parts.replication;
    if (!this.parts.role.isReplica && this.parts.backlog.wanted) master.propagateControl(parts);
  }

  /** Loads after the request has ended, because the replayed commands reuse its buffers. */
  reloadAppendOnly(client: Client): void {
    const { blockedClients, databases, log, status } = this.parts;
    const connection = connectionOf(client);
    blockedClients.block(connection, 0, {});
    soon(() => {
      try {
        databases.reloadAof();
      } catch (error) {
        if (!(error instanceof StartError)) throw error;
        return status.exitOnDiskError(error.message);
      }
      log.warn("Append Only File loaded by DEBUG LOADAOF");
      blockedClients.unblockWithReply(connection, (reply) => reply.ok());
    });
  }

  reserve(bytes: number): void {
    if (bytes >= MEMORY_CEILING) throw OUT_OF_MEMORY;
    this.parts.memory.alloc(bytes);
  }

  sleep(ms: number): void {
    blockMs(ms);
  }

  fault(kind: number): never {
    return this.parts.memory.fault(kind);
  }
}
