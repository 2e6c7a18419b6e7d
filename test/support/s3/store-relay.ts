// Forwards TCP connections to an object store, so that a test can cause an outage for one of its clients.
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import type { Scope } from "../cleanup.ts";

export const LOG_ENTRY = /^PUT \S+\/log\//;

export class StoreRelay {
  endpoint = "";
  /** Everything that the clients have sent, as Latin-1. */
  sent = "";
  /** A connection that sends such a request is closed before the store receives it. */
  refused: RegExp | undefined;
  readonly #sockets = new Set<Socket>();
  #isCut = false;
  #cutsAtLogEntry = false;

  static async start(scope: Scope, storePort: number): Promise<StoreRelay> {
    const relay = new StoreRelay();
    const server = createServer((socket) => relay.#forward(socket, storePort)).listen(0, "127.0.0.1");
    // A stopping server still needs its store.
    scope.deferRemoval(() => {
      relay.cut();
      server.close();
    });
    await once(server, "listening");
    relay.endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    return relay;
  }

  /** Closes all connections, and every new one until `heal`. */
  cut(): void {
    this.#isCut = true;
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Begins the outage when a server ships its next write. The lease is then valid for that write, however late it is. */
  cutAtNextWrite(): void {
    this.#cutsAtLogEntry = true;
  }

  heal(): void {
    this.#isCut = this.#cutsAtLogEntry = false;
  }

  #forward(client: Socket, port: number): void {
    if (this.#isCut) return void client.destroy();
    const store = connect({ host: "127.0.0.1", port });
    client.on("data", (chunk: Buffer) => {
      const text = chunk.toString("latin1");
      this.sent += text;
      if (this.#cutsAtLogEntry && LOG_ENTRY.test(text)) this.cut();
      else if (this.refused?.test(text)) for (const socket of [store, client]) socket.destroy();
    });
    this.#pipe(client, store);
    this.#pipe(store, client);
  }

  #pipe(from: Socket, to: Socket): void {
    this.#sockets.add(from);
    from.setNoDelay(true).pipe(to);
    from.on("error", () => to.destroy());
    from.on("close", () => this.#sockets.delete(from));
  }
}
