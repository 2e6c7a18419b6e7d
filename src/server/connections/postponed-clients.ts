// Clients whose request waits for background work of the node, such as a snapshot, and is tried again when that has gone on.
import { soon } from "../../io/clock.ts";
import type { ClientConnection } from "./client.ts";

export class PostponedClients {
  #clients = new Set<ClientConnection>();

  add(client: ClientConnection): void {
    this.#clients.add(client);
  }

  /**
   * Their requests try again; those that still have to wait are held anew. Not within the request that may be running:
   * those released share its arenas.
   */
  retryAll(): void {
    if (this.#clients.size === 0) return;
    soon(() => {
      const clients = this.#clients;
      this.#clients = new Set();
      for (const client of clients) client.processBufferedInput();
    });
  }
}
