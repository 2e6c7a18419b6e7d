// Applies the master's stream through the normal request path. Applied bytes are copied to the backlog
// unchanged, so that chained replicas see the same offsets.
import { EXPIRED_ALIVE, EXPIRED_DELETED, EXPIRED_HIDDEN, STATE_KEEP_EXPIRED } from "../../../assembly/abi.ts";
import type { Connection } from "../../io/sockets.ts";
import { parseInSyncReplicas } from "../../replication/in-sync-replicas.ts";
import type { ClientConnection } from "../connections/client.ts";
import { createStreamClient } from "../execution/stream-client.ts";
import type { Memory } from "../../engine/memory.ts";
import type { Log } from "../../io/serving/log.ts";
import type { Backlog } from "../../replication/backlog.ts";
import type { ReplicaEvent } from "../../replication/replica-events.ts";
import type { NodeRole } from "../base/role.ts";
import type { Clients } from "../connections/clients.ts";
import type { Dispatcher } from "../execution/dispatch.ts";
import type { ReplicationState } from "./state.ts";
import type { StoredCatalog } from "../persistence/stored-catalog.ts";

interface MasterStreamParts {
  readonly backlog: Backlog;
  readonly clients: Clients;
  readonly dispatcher: Pick<Dispatcher, "receive">;
  readonly log: Log;
  readonly memory: Memory;
  readonly role: NodeRole;
  readonly state: ReplicationState;
  readonly storedCatalog: StoredCatalog;
}

export class MasterStream {
  /** The client that runs the stream. It is created when the first bytes arrive. */
  client: ClientConnection | undefined;
  /** True while commands of the stream are running. */
  isApplying = false;
  /** Received bytes of an incomplete command or transaction. */
  #unapplied: Uint8Array[] = [];
  #unappliedBytes = 0;
  #error: string | undefined;

  constructor(private readonly parts: MasterStreamParts) {}

  /** Runs the commands in `bytes`. Returns the event that ends the link if the stream cannot be parsed or run. */
  apply(connection: Connection, bytes: Uint8Array): ReplicaEvent | undefined {
    const { dispatcher, memory, role, state } = this.parts;
    const client = (this.client ??= this.#createClient(connection));
    this.#unapplied.push(bytes);
    this.#unappliedBytes += bytes.length;
    // The commands must see the keys that the master saw, even those that have expired since.
    memory.setU32(STATE_KEEP_EXPIRED, EXPIRED_ALIVE);
    client.traffic.inputBytes += bytes.length;
    this.isApplying = true;
    dispatcher.receive(client, bytes);
    this.isApplying = false;
    memory.setU32(STATE_KEEP_EXPIRED, role.isReplica ? EXPIRED_HIDDEN : EXPIRED_DELETED);
    const reason = this.#error;
    this.#error = undefined;
    if (reason !== undefined) return { type: "unsupported", reason };
    if (client.isFinishing) return { type: "closed", reason: "the replication stream cannot be parsed" };
    state.streamDatabase = client.database;
    // A transaction counts only when it is complete: after a broken link, it must be sent again from MULTI.
    this.#advanceOffset(client.input.bufferedBytes + (client.transaction?.streamBytes ?? 0));
    return undefined;
  }

  close(): void {
    this.#unapplied = [];
    this.#unappliedBytes = 0;
    if (this.client === undefined) return;
    this.client.input.release();
    this.parts.clients.remove(this.client);
    this.client = undefined;
  }

  /** Moves all received bytes except the last `unappliedBytes` to the backlog. */
  #advanceOffset(unappliedBytes: number): void {
    let index = 0;
    while (this.#unappliedBytes > unappliedBytes) {
      const piece = this.#unapplied[index];
      if (piece === undefined) break;
      const part = piece.subarray(0, this.#unappliedBytes - unappliedBytes);
      this.parts.backlog.appendStream(part);
      this.#unappliedBytes -= part.length;
      if (part.length === piece.length) index++;
      else this.#unapplied[index] = piece.subarray(part.length);
    }
    if (index > 0) this.#unapplied.splice(0, index);
  }

  #createClient(connection: Connection): ClientConnection {
    const { clients, log, state, storedCatalog } = this.parts;
    const client = createStreamClient(clients, connection, {
      // Otherwise a replica that evicts keys would ask for one full sync after another.
      mayHaveOtherData: () => state.hasLocalWrites,
      failed: (text, command) => {
        state.mayDifferFromStream = true;
        log.warn(
          `== CRITICAL == A command from the master failed on this replica, so their data may differ: ${text} (command '${command}')`,
        );
      },
      stopped: (what) => (this.#error ??= `the replication stream contains ${what}`),
      controlRecord: (text) => {
        storedCatalog.replay(text);
        const inSyncReplicas = parseInSyncReplicas(text);
        if (inSyncReplicas === undefined) state.controlRecordReceived.emit(client, text);
        else state.inSyncReplicas = inSyncReplicas.requiredAcks === 0 ? undefined : inSyncReplicas;
      },
    });
    client.database = state.streamDatabase;
    return client;
  }
}
