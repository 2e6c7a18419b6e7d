// Applies the master's stream through the normal request path. Received bytes are staged in the backlog unchanged,
// so that chained replicas see the same offsets, and are committed once their command or transaction has run.
import { EXPIRED_ALIVE, EXPIRED_DELETED, EXPIRED_HIDDEN, STATE_KEEP_EXPIRED } from "../../../assembly/abi.ts";
import type { SocketSource } from "../../io/transport/transport.ts";
import type { Connection } from "../../io/sockets.ts";
import { parseEpochRecord } from "../../log/position.ts";
import type { ClientConnection } from "../connections/client.ts";
import { createStreamClient } from "../execution/stream-client.ts";
import type { Config } from "../../config/config.ts";
import type { Memory } from "../../engine/memory.ts";
import type { Log } from "../../io/serving/log.ts";
import type { Backlog } from "../../replication/backlog.ts";
import type { ReplicaEvent } from "../../replication/replica-events.ts";
import type { NodeRole } from "../base/role.ts";
import type { Clients } from "../connections/clients.ts";
import type { ReplicationState } from "./state.ts";
import type { StoredCatalog } from "../persistence/stored-catalog.ts";

interface MasterStreamParts {
  readonly backlog: Backlog;
  readonly clients: Clients;
  readonly config: Config;
  readonly log: Log;
  readonly memory: Memory;
  readonly role: NodeRole;
  readonly state: ReplicationState;
  readonly storedCatalog: StoredCatalog;
}

/** Passes reads to a socket, and stages the bytes before their commands run. */
class StagingSource implements SocketSource {
  wasFull = false;
  #socket!: SocketSource;

  constructor(private readonly backlog: Backlog) {}

  of(socket: SocketSource): this {
    this.#socket = socket;
    this.wasFull = false;
    return this;
  }

  readInto(bytes: Uint8Array, at: number, length: number): number {
    const count = this.#socket.readInto(bytes, at, length);
    this.backlog.stage(bytes, at, at + count);
    this.wasFull = count === length;
    return count;
  }

  read(): Uint8Array {
    const chunk = this.#socket.read();
    this.backlog.stage(chunk, 0, chunk.length);
    return chunk;
  }
}

export class MasterStream {
  /** The client that runs the stream. It exists while the link is online. */
  client: ClientConnection | undefined;
  /** True while commands of the stream are running. */
  isApplying = false;
  #error: string | undefined;
  readonly #source: StagingSource;

  constructor(private readonly parts: MasterStreamParts) {
    this.#source = new StagingSource(parts.backlog);
  }

  /** True if the last `read` has filled its buffer, so more of the stream probably waits in the socket. */
  get wasReadFull(): boolean {
    return this.#source.wasFull;
  }

  /** Returns the master's client, which CLIENT LIST and CLIENT KILL must find before the first command arrives. */
  open(connection: Connection): ClientConnection {
    return (this.client ??= this.#createClient(connection));
  }

  /** Runs the commands in `bytes`. Returns the event that ends the link if the stream cannot be parsed or run. */
  apply(connection: Connection, bytes: Uint8Array): ReplicaEvent | undefined {
    const client = this.open(connection);
    this.parts.backlog.stage(bytes, 0, bytes.length);
    this.#begin();
    client.received(bytes);
    return this.#end(client);
  }

  /** Like `apply`, but reads one chunk from the socket straight into the engine's memory. */
  read(client: ClientConnection, socket: SocketSource): ReplicaEvent | undefined {
    this.#begin();
    client.readable(this.#source.of(socket));
    return this.#end(client);
  }

  #begin(): void {
    // The commands must see the keys that the master saw, even those that have expired since.
    this.parts.memory.setU32(STATE_KEEP_EXPIRED, EXPIRED_ALIVE);
    this.isApplying = true;
  }

  #end(client: ClientConnection): ReplicaEvent | undefined {
    const { backlog, memory, role, state } = this.parts;
    this.isApplying = false;
    memory.setU32(STATE_KEEP_EXPIRED, role.isReplica ? EXPIRED_HIDDEN : EXPIRED_DELETED);
    const reason = this.#error;
    this.#error = undefined;
    if (reason !== undefined) return { type: "unsupported", reason };
    if (client.isFinishing) return { type: "closed", reason: "the replication stream cannot be parsed" };
    state.streamDatabase = client.database;
    // A transaction counts only when it is complete: after a broken link, it must be sent again from MULTI.
    backlog.commit(client.input.bufferedBytes + (client.transaction?.streamBytes ?? 0));
    return undefined;
  }

  close(): void {
    this.parts.backlog.discardStaged();
    if (this.client === undefined) return;
    this.client.input.release();
    this.parts.clients.remove(this.client);
    this.client = undefined;
  }

  #createClient(connection: Connection): ClientConnection {
    const { clients, config, log, state, storedCatalog } = this.parts;
    const client = createStreamClient(clients, connection, {
      // Otherwise a replica that evicts keys would ask for one full sync after another.
      mayHaveOtherData: () => state.hasLocalWrites && !config.flag("replica-ignore-maxmemory"),
      failed: (text, command) => {
        state.mayDifferFromStream = true;
        log.warn(
          `== CRITICAL == A command from the master failed on this replica, so their data may differ: ${text} (command '${command}')`,
        );
      },
      stopped: (what) => (this.#error ??= `the replication stream contains ${what}`),
      controlRecord: (text) => {
        storedCatalog.replay(text);
        const epoch = parseEpochRecord(text);
        if (epoch === undefined) state.controlRecordReceived.emit(client, text);
        else state.epoch = epoch;
      },
    });
    client.database = state.streamDatabase;
    return client;
  }
}
