// What DEBUG does to a node beyond its keyspace.
import { STATE_LIST_PACKED_THRESHOLD } from "../../../assembly/abi.ts";
import type { Debugging } from "../../commands/administration.ts";
import type { Client } from "../../commands/context.ts";
import { blockMs, soon } from "../../io/clock.ts";
import { MEMORY_CEILING } from "../../engine/memory.ts";
import { OUT_OF_MEMORY } from "../../resp/errors.ts";
import { connectionOf } from "../connections/client.ts";
import { parseMemory } from "../../config/kinds.ts";
import { StartError } from "../../io/serving/start-error.ts";
import type { Node } from "../node.ts";

/** Elements cannot be longer. */
const MAX_PACKED_THRESHOLD_BYTES = 2n ** 32n - 2n ** 20n;

export class NodeDebugging implements Debugging {
  constructor(private readonly node: Node) {}

  /** Undoes every DEBUG subcommand that changes how the node behaves. */
  restoreDefaults(): void {
    const { cluster, memory, rdb, scripting } = this.node;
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
    return this.node.isLoading;
  }

  get expiresActively(): boolean {
    return this.node.expiry.isEnabled;
  }

  set expiresActively(isOn: boolean) {
    this.node.expiry.isEnabled = isOn;
  }

  get isCronPaused(): boolean {
    return this.node.cron.isPaused;
  }

  set isCronPaused(isPaused: boolean) {
    this.node.cron.isPaused = isPaused;
  }

  delayAppends(ms: number): void {
    this.node.aof.writer.writeDelayMs = ms;
  }

  setReplyPeakResetInterval(everyMs?: number): void {
    this.node.clients.peakResetMs = everyMs;
  }

  beforeWrite(key: Uint8Array): void {
    this.node.snapshots.prepare(key, true);
  }

  setPackedThreshold(text: string): boolean {
    const bytes = parseMemory(text);
    if (bytes === undefined || bytes > MAX_PACKED_THRESHOLD_BYTES) return false;
    this.node.memory.setU32(STATE_LIST_PACKED_THRESHOLD, Number(bytes));
    return true;
  }

  changeReplicationId(): void {
    this.node.log.warn("Changing replication IDs after receiving DEBUG CHANGE-REPL-ID");
    this.node.replication.state.renewHistory();
  }

  propagateToReplicas(parts: readonly Uint8Array[]): void {
    const { master } = this.node.replication;
    if (!this.node.role.isReplica && this.node.backlog.wanted) master.propagateControl(parts);
  }

  /** Not within the request: those of the file share its place in memory. */
  reloadAppendOnly(client: Client): void {
    const { node } = this;
    const connection = connectionOf(client);
    node.blockedClients.block(connection, 0, {});
    soon(() => {
      try {
        node.databases.reloadAof();
      } catch (error) {
        if (!(error instanceof StartError)) throw error;
        return node.exitOnDiskError(error.message);
      }
      node.log.warn("Append Only File loaded by DEBUG LOADAOF");
      node.blockedClients.unblockWithReply(connection, (reply) => reply.ok());
    });
  }

  reserve(bytes: number): void {
    if (bytes >= MEMORY_CEILING) throw OUT_OF_MEMORY;
    this.node.memory.alloc(bytes);
  }

  sleep(ms: number): void {
    blockMs(ms);
  }

  fault(kind: number): never {
    return this.node.memory.fault(kind);
  }
}
