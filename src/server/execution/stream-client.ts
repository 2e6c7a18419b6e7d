// The internal client that replays the master's stream or the AOF. It skips admission and gets no replies. A
// command that cannot run on this server stops the replay, because the data would diverge.
import { withClusterModeHint } from "../../commands/cluster-mode.ts";
import type { Connection } from "../../io/sockets.ts";
import { toUnicode } from "../../resp/byte-text.ts";
import { DATABASE_OUT_OF_RANGE, NOT_IN_STREAM, OUT_OF_MEMORY, SELECT_IN_CLUSTER } from "../../resp/errors.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { Clients } from "../connections/clients.ts";
import { NEEDS_NORMAL_CLIENT } from "../base/gates.ts";

/** Commands that change no keys, and so may be skipped if they are unknown. */
const IGNORABLE_COMMANDS = new Set(["PUBLISH", "SPUBLISH", "SCRIPT"]);

const NO_DATABASE = "keys for a database that this server does not have";
/** Errors that stop the replay, each with a description of what the stream contains. */
const FATAL_ERRORS: ReadonlyMap<string, string> = new Map([
  [OUT_OF_MEMORY.message, "more data than fits in this server's memory"],
  [DATABASE_OUT_OF_RANGE.message, NO_DATABASE],
  [SELECT_IN_CLUSTER.message, NO_DATABASE],
  [
    withClusterModeHint(SELECT_IN_CLUSTER.message),
    `${NO_DATABASE} (multiple databases require 'cluster-enabled no')`,
  ],
  [NOT_IN_STREAM.message, "a command that is not a write"],
]);

export interface StreamListener {
  /** Called with each error reply. */
  failed(text: string): void;
  /** Called when the replay stops. `cause` describes what the stream contains that cannot run here. */
  stopped(cause: string): void;
}

export function createStreamClient(
  clients: Clients,
  connection: Connection,
  listener: StreamListener,
): ClientConnection {
  const client = clients.adoptMaster(connection);
  client.closedGates |= NEEDS_NORMAL_CLIENT;
  client.replyMode = "off";
  const stop = (cause: string): void => {
    listener.stopped(cause);
    client.finish();
  };
  client.onUnknownCommand = (name) => {
    if (!IGNORABLE_COMMANDS.has(name.toUpperCase())) stop(`the unknown command '${name}'`);
    return true;
  };
  client.onError = (text) => {
    listener.failed(toUnicode(text));
    const cause = FATAL_ERRORS.get(text);
    if (cause !== undefined) stop(cause);
  };
  return client;
}
