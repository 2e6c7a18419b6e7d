// Clients whose subscriptions are not known yet to every node that publishes. Whatever such a client is sent waits, in its order, until
// they are: one that knows it is subscribed may rely on it (see cluster/bus/pubsub.ts).
import type { ClientConnection } from "../connections/client.ts";
import { SubscribeOutputBuffer } from "../connections/subscribe-output-buffer.ts";

export class SubscribeConfirmations {
  readonly #clients = new Set<ClientConnection>();

  /** What this client is sent from now on waits until this subscription is known. */
  bufferUntilConfirmed(client: ClientConnection, subscriptionSeq: number): void {
    const { connection } = client;
    const output =
      connection.output instanceof SubscribeOutputBuffer
        ? connection.output
        : new SubscribeOutputBuffer(connection.output);
    output.subscriptionSeq = subscriptionSeq;
    connection.output = output;
    this.#clients.add(client);
  }

  /** Subscriptions up to this one are known. */
  release(confirmedSeq: number): void {
    for (const client of this.#clients) {
      const { output } = client.connection;
      if (!(output instanceof SubscribeOutputBuffer) || !output.release(confirmedSeq)) continue;
      client.connection.output = output.next;
      this.#clients.delete(client);
    }
  }
}
