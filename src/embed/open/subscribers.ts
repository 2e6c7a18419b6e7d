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

/** Counts the subscriptions that the next server waits for. Those of this process usually end with it. */
export function countSubscriptions({ clients }: Node): number {
  const subscribers = [...clients.all()].filter(({ subscriptionCount }) => subscriptionCount > 0);
  const ownPorts = subscribers.length > 0 ? ownTcpPorts() : undefined;
  return totalOf(subscribers.filter(({ connection }) => ownPorts?.has(connection.remotePort) !== true));
}

/** Call it before the node runs its first request. Resolves when the pause has ended. */
export async function pauseForSubscribers({ clients, domain, layers }: Node, count: number): Promise<void> {
  const { pauses } = layers.writes;
  domain.within(() => pauses.begin("subscribers", "write", steadyMs() + 2 * RETURN.timeoutMs));
  const haveReturned = await pollUntil(() => totalOf(clients.all()) >= count, RETURN);
  if (domain.hasEnded) return;
  domain.within(() => {
    pauses.end("subscribers");
    if (haveReturned === undefined)
      layers.base.log.warn(
        `Only ${totalOf(clients.all())} of the previous server's ${count} subscriptions are back. ` +
          "The others miss the messages that are published from now on.",
      );
  });
}
