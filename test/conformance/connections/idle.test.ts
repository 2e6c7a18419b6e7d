// Checks that the `timeout` directive closes the same idle clients in slotmesh as in redis-server.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { type Client } from "../../support/client.ts";
import { encodeRequest } from "../../support/resp.ts";
import { type Server, startRedis, startSubject } from "../../support/servers.ts";

const scope = fileScope();

/** The requests that each client sends before it becomes idle. */
const IDLE_CLIENTS: Readonly<Record<string, readonly (readonly (string | number)[])[]>> = {
  nothing: [],
  "a request": [["PING"]],
  "a transaction": [["MULTI"]],
  "sent REPLCONF": [["REPLCONF", "listening-port", 1]],
  "no longer subscribed": [
    ["SUBSCRIBE", "c"],
    ["UNSUBSCRIBE", "c"],
  ],
  tracking: [
    ["HELLO", 3],
    ["CLIENT", "TRACKING", "ON"],
  ],
  subscribed: [["SUBSCRIBE", "c"]],
  "subscribed to a pattern": [["PSUBSCRIBE", "c*"]],
  "subscribed to a shard": [["SSUBSCRIBE", "c"]],
  monitor: [["MONITOR"]],
  blocked: [["BLPOP", "k", 0]],
  "waiting for replicas": [["WAIT", 3, 0]],
  replica: [["SYNC"]],
};

/**
 * Connects the clients of `IDLE_CLIENTS` and returns the names of the clients that the server keeps open. To
 * be sure that the timeout has passed, the function twice opens another idle connection and waits until the
 * server closes it.
 */
async function survivors(server: Server): Promise<string[]> {
  const clients = new Map<string, Client>();
  for (const [name, requests] of Object.entries(IDLE_CLIENTS)) {
    const client = await server.connect();
    for (const request of requests) client.write(encodeRequest(request));
    clients.set(name, client);
  }
  for (let i = 0; i < 2; i++) await (await server.connect()).untilClosed();
  return [...clients].filter(([, client]) => !client.isClosed).map(([name]) => name);
}

test("the idle timeout does not close blocked clients, subscribers, monitors or replicas", async () => {
  const flags = { timeout: 1, "cluster-enabled": "no", "repl-diskless-sync-delay": 0 };
  const [redis, subject] = await Promise.all([startRedis(scope, flags), startSubject(scope, flags)]);
  const [expected, found] = await Promise.all([survivors(redis), survivors(subject)]);
  expect(expected).toContain("monitor");
  expect(found).toEqual(expected);
});
