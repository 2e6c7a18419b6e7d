// After an orderly end, the next server pauses writes until the subscribers are back. A publisher that reconnects first
// would otherwise lose its messages. The pause also holds back expiries, and with them their keyspace notifications.
import { steadyMs } from "../../io/clock.ts";
import { ownTcpPorts } from "../../io/own-ports.ts";
import { pollUntil } from "../../io/time/polling.ts";
import type { ClientConnection } from "../../server/connections/client.ts";
import type { Node } from "../../server/node.ts";

/** A subscriber may have left for good. */
const RETURN = { intervalMs: 5, timeoutMs: 1000 };

const totalOf = (clients: Iterable<ClientConnection>): number =>
  [...clients].reduce((total, { subscriptionCount }) => total + subscriptionCount, 0);

export class Subscribers {
  /** The subscriptions of the previous server, while this server waits for them. */
  #awaitedCount = 0;

  constructor(private readonly node: Node) {}

  /** Counts the subscriptions that the next server waits for. Those of this process usually end with it. */
  countForHandover(): number {
    const subscribers = [...this.node.clients.all()].filter(({ subscriptionCount }) => subscriptionCount > 0);
    const ownPorts = subscribers.length > 0 ? ownTcpPorts() : undefined;
    const others = subscribers.filter(({ connection }) => ownPorts?.has(connection.remotePort) !== true);
    return Math.max(this.#awaitedCount, totalOf(others));
  }

  /** Call it before the node runs its first request. */
  async pauseUntilReturned(count: number): Promise<void> {
    const { clients, domain, layers } = this.node;
    this.#awaitedCount = count;
    domain.within(() =>
      layers.writes.pauses.begin("subscribers", "write", steadyMs() + 2 * RETURN.timeoutMs),
    );
    const haveReturned = await pollUntil(() => totalOf(clients.all()) >= count, RETURN);
    if (domain.hasEnded) return;
    this.#awaitedCount = 0;
    domain.within(() => {
      layers.writes.pauses.end("subscribers");
      if (haveReturned === undefined)
        layers.base.log.warn(
          `Only ${totalOf(clients.all())} of the previous server's ${count} subscriptions are back. ` +
            "The others miss the messages that are published from now on.",
        );
    });
  }
}
