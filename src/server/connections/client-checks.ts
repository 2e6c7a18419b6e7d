// Periodic checks of all clients, like Redis's clientsCron.
import type { Config } from "../../config/config.ts";
import type { Clients } from "./clients.ts";

export function checkClients(clients: Clients, config: Config, nowMs: number): void {
  const timeoutMs = config.number("timeout") * 1000;
  if (timeoutMs > 0) {
    for (const client of clients.all()) {
      client.updateOutputActivity(nowMs);
      // `timeout` does not apply to clients that wait for others. Replication links have their own.
      const canTimeOut = !client.isSuspended && !client.isMonitor && client.kind === "normal";
      if (canTimeOut && nowMs - client.lastActiveAtMs > timeoutMs)
        client.close("idle client exceeded the configured timeout");
    }
  }
  // The soft output buffer limit depends on time, so a client can reach it without new output.
  for (const client of clients.all()) if (client.outputBytes > 0) clients.outputLimits.check(client, nowMs);
  clients.eviction.evictIfNeeded(clients.all());
  clients.resetReplyPeaksIfDue(nowMs);
}
