// What the gates look at, read from the node when one of them is closed.
import { aofMisconf, MISCONF, type ReplyError } from "../../resp/errors.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { GateContext, POSTPONE } from "../base/gates.ts";
import type { Node } from "../node.ts";

export class NodeGateContext implements GateContext {
  constructor(private readonly node: Node) {}

  injectFault(id: number, client: ClientConnection): ReplyError | typeof POSTPONE | undefined {
    return this.node.faults.inject(id, client);
  }

  get busy(): ReplyError | undefined {
    return this.node.scripting.busy;
  }

  get debugAllowed(): string {
    return this.node.config.text("enable-debug-command");
  }

  get maxMemoryBytes(): number {
    return this.node.config.number("maxmemory");
  }

  freeMemory(client: ClientConnection): boolean {
    const { eviction, tracking } = this.node;
    const hasRoom = eviction.freeMemory();
    tracking.onEvicted(client);
    return hasRoom;
  }

  get isReadOnlyReplica(): boolean {
    return this.node.replication.isReadOnly;
  }

  get hasTooFewReplicas(): boolean {
    return this.node.replication.hasTooFewReplicas;
  }

  get isStale(): boolean {
    return this.node.replication.isStale;
  }

  get isLoading(): boolean {
    return this.node.isLoading;
  }

  get diskRefusal(): ReplyError | undefined {
    if (this.node.persistence.stopsWrites) return MISCONF;
    const { writeError } = this.node.aof;
    return writeError === undefined ? undefined : aofMisconf(writeError);
  }

  prepareSnapshot(id: number): void {
    this.node.snapshots.beforeWrite(id);
  }

  postponeForSnapshot(id: number, client: ClientConnection): boolean {
    const { snapshots, transactions } = this.node;
    if (client.transaction !== undefined && !transactions.isExec(id)) return false;
    return snapshots.postpones(id, client);
  }

  postponeForKeysInFlight(id: number, client: ClientConnection): boolean {
    const { migration, router, table, transactions } = this.node;
    const { inFlight } = migration;
    const { transaction } = client;
    if (transaction !== undefined && !transactions.isExec(id)) return false;
    // A script may use keys that it does not declare, and cannot wait for one once it runs.
    let runsScript = false;
    router.eachRequest(id, transaction, (row) => {
      runsScript ||= table.rows[row]!.command.runs !== undefined;
    });
    if (runsScript) inFlight.isDraining = true;
    let waits = runsScript || (inFlight.isDraining && table.rows[id]!.command.name === "migrate");
    router.eachWrittenKey(id, transaction, (key) => {
      waits ||= key === undefined || inFlight.has(key);
    });
    if (waits) inFlight.postpone(client);
    return waits;
  }

  beginPreparation(client: ClientConnection): boolean {
    return this.node.restores.begin(client);
  }

  limitTracking(): void {
    this.node.tracking.enforceKeyLimit();
  }

  get areKeysUnavailable(): boolean {
    return this.node.replication.master.acks.hidesKeys;
  }

  requireAcks(client: ClientConnection): void {
    this.node.clients.requireAcksFor(client);
  }
}
