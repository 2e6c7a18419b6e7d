// Administration of clients and of the process: CLIENT PAUSE, CLIENT UNBLOCK, SHUTDOWN and DNS lookups.
import type { Administration, ShutdownRequest } from "../../commands/administration.ts";
import { VERSION } from "../../config/version.ts";
import { keyTimeUs } from "../../io/clock.ts";
import { resolveHost } from "../../io/dns.ts";
import { contained } from "../../io/fault-domain.ts";
import { ReplyError } from "../../resp/errors.ts";
import { connectionOf } from "../connections/client.ts";
import type { Parts } from "./parts.ts";

/** What SHUTDOWN and INFO need from the lifecycle layer. */
export interface ShutdownControl {
  /** How long a shutdown in progress may still wait for replicas. */
  readonly remainingMs: number | undefined;
  request(request: ShutdownRequest, callback: (error: string | undefined) => void): void;
  abort(): boolean;
}

interface ControlParts extends Parts<"log" | "clients" | "pauses" | "blockedClients" | "scripting"> {
  readonly shutdown: ShutdownControl;
}

type ClientControl = "clients" | "pauseClients" | "resumeClients" | "unblock" | "resolveHost";
type ProcessControl = "version" | "microseconds" | "warn" | "shutdown" | "abortShutdown";

export function controlAdmin(parts: ControlParts): Pick<Administration, ClientControl | ProcessControl> {
  const { blockedClients, clients, log, pauses, scripting, shutdown } = parts;
  return {
    clients,
    version: VERSION,
    microseconds: keyTimeUs,
    warn: (text) => log.warn(text),
    pauseClients: (what, untilMs) => pauses.begin("operator", what, untilMs),
    resumeClients: () => pauses.end("operator"),
    abortShutdown: () => shutdown.abort(),
    unblock(client, how) {
      const found = clients.get(client.id);
      return found !== undefined && blockedClients.unblock(found, how);
    },
    resolveHost(client, name, writeReply) {
      const connection = connectionOf(client);
      blockedClients.block(connection, 0, {});
      const onResolved = contained((ip: string | undefined) =>
        blockedClients.unblockWithReply(connection, (reply) => writeReply(reply, ip)),
      );
      void resolveHost(name).then(onResolved);
    },
    shutdown(client, request) {
      if (request.save !== false && scripting.busy !== undefined) throw scripting.busy;
      const connection = connectionOf(client);
      log.write("warning", "User requested shutdown...");
      // The callback runs synchronously if the shutdown has nothing to wait for. The client blocks until an error or the exit.
      let isBlocked = false;
      let immediate: { readonly error: string | undefined } | undefined;
      shutdown.request(request, (error) => {
        if (!isBlocked) immediate = { error };
        else if (error !== undefined)
          blockedClients.unblockWithError(connection, new ReplyError(`ERR ${error}`));
      });
      if (immediate?.error !== undefined) return immediate.error;
      blockedClients.block(connection, 0, {});
      isBlocked = true;
      return undefined;
    },
  };
}
