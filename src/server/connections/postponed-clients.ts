// Clients whose request is retried when background work, such as a snapshot, has advanced.
import { soon } from "../../io/clock.ts";
import type { ClientConnection } from "./client.ts";

export class PostponedClients {
  #clients = new Set<ClientConnection>();

  /** @param onClose what happens to the request if its client closes. Redis would already have run it. */
  constructor(private readonly onClose: "run" | "drop" = "run") {}

  add(client: ClientConnection): void {
    client.isPostponedByNode = this.onClose === "run";
    this.#clients.add(client);
  }

  /** The retry is deferred, because a request that may be running now uses the shared arenas. */
  retryAll(): void {
    if (this.#clients.size === 0) return;
    soon(() => {
      const clients = this.#clients;
      this.#clients = new Set();
      for (const client of clients) client.processBufferedInput();
    });
  }
}
