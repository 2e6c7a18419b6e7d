// Limits the connections of a monitoring port, so that they cannot use up the files that clients need.
import type { Connection } from "../sockets.ts";

const MAX_CONNECTIONS = 128;

export class ConnectionLimit {
  #open: Connection[] = [];

  /** At the limit, closes the oldest connection, so idle connections cannot lock out a health check. */
  add(connection: Connection): void {
    this.#open = this.#open.filter(({ isClosed }) => !isClosed);
    if (this.#open.push(connection) > MAX_CONNECTIONS) this.#open.shift()!.close();
  }
}
