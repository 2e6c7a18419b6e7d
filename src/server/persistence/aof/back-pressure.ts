// Bounds the log and the replies that wait for a slow disk. Above the limit, the node stops reading from the connections
// that add to them, and serves all others.
import { type Connection, PAUSED_BY_DISK } from "../../../io/transport/connection.ts";
import type { ClientConnection } from "../../connections/client.ts";

const MAX_PENDING_BYTES = 67_108_864;

export class BackPressure {
  readonly #paused = new Set<Connection>();

  constructor(private readonly clients: { all(): Iterable<ClientConnection> }) {}

  get isActive(): boolean {
    return this.#paused.size > 0;
  }

  /** @param pendingBytes the size of the buffered log and replies */
  update(pendingBytes: number): void {
    if (pendingBytes <= MAX_PENDING_BYTES) return this.#resume();
    // A client that suppresses each reply with CLIENT REPLY SKIP cannot be recognized as a writer.
    const pausesAll = pendingBytes > 2 * MAX_PENDING_BYTES;
    for (const client of this.clients.all()) {
      if (client.kind === "replica" || !(pausesAll || mayAddBytes(client))) continue;
      this.#paused.add(client.connection);
      client.connection.pauseInput(PAUSED_BY_DISK);
    }
  }

  #resume(): void {
    if (!this.isActive) return;
    for (const connection of this.#paused) connection.resumeInput(PAUSED_BY_DISK);
    this.#paused.clear();
  }
}

/** True if the client waits for the disk, or writes without replies, like a master or the source of a slot migration. */
function mayAddBytes(client: ClientConnection): boolean {
  return client.connection.barrierBytes > 0 || client.replyMode === "off";
}
