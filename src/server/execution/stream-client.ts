// The internal client that replays the master's stream or the AOF. It skips admission and gets no replies. A
// command that cannot run on this server stops the replay, because the data would diverge. A syntax error does
// not: Redis and Valkey propagate some valid requests in a malformed form, and skip those themselves. Their
// modules do not, so a failed write to a JSON document or a Bloom filter shows that the data has diverged.
import { UNSUPPORTED_SUFFIX } from "../../../assembly/abi.ts";
import { commandTable } from "../../commands/families.ts";
import type { Connection } from "../../io/sockets.ts";
import { keyText, OTHER_DATABASES_HINT, TOO_MUCH_DATA } from "../../rdb/errors.ts";
import { toUnicode } from "../../resp/byte-text.ts";
import {
  DATABASE_OUT_OF_RANGE,
  NOT_IN_STREAM,
  OUT_OF_MEMORY,
  PAYLOAD_DAMAGED,
  PAYLOAD_REJECTED,
  SELECT_IN_CLUSTER,
  SYNTAX,
  UNSUPPORTED_PAYLOAD_PREFIX,
  wrongArgumentCount,
} from "../../resp/errors.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { Clients } from "../connections/clients.ts";
import { NEEDS_NORMAL_CLIENT } from "../base/gates.ts";

/** Commands that change no keys, and so may be skipped if they are unknown. */
const IGNORABLE_COMMANDS = new Set(["PUBLISH", "SPUBLISH", "SCRIPT"]);

const NO_DATABASE = "keys for a database that this server does not have";
const UNREADABLE_PAYLOAD = "a RESTORE payload that slotmesh cannot read";
/** Errors that stop the replay, each with a description of what the stream contains. */
const FATAL_ERRORS: ReadonlyMap<string, string> = new Map([
  [OUT_OF_MEMORY.message, TOO_MUCH_DATA],
  [DATABASE_OUT_OF_RANGE.message, NO_DATABASE],
  [SELECT_IN_CLUSTER.message, `${NO_DATABASE} (${OTHER_DATABASES_HINT})`],
  [NOT_IN_STREAM.message, "a command that is not a write"],
  [PAYLOAD_REJECTED.message, UNREADABLE_PAYLOAD],
  [PAYLOAD_DAMAGED.message, UNREADABLE_PAYLOAD],
]);

function fatalCauseOf(error: string): string | undefined {
  if (!error.startsWith(UNSUPPORTED_PAYLOAD_PREFIX)) return FATAL_ERRORS.get(error);
  return `a RESTORE of key ${error.slice(UNSUPPORTED_PAYLOAD_PREFIX.length)}`;
}

/** RedisBloom propagates an addition that a full filter has refused. Every other propagated write has succeeded. */
const FILTER_IS_FULL = "ERR non scaling filter is full";

/** True if a module's command has failed for a limit or for its form, which other data cannot excuse. */
const isUnsupported = (error: string, command: string): boolean =>
  error.endsWith(UNSUPPORTED_SUFFIX) ||
  error === SYNTAX.message ||
  error === wrongArgumentCount(command).message;

/** Describes a failed write to a JSON document or a Bloom filter, if it must stop the replay. */
function moduleCauseOf(error: string, command: string, listener: StreamListener): string | undefined {
  if (listener.mayHaveOtherData?.() === true && !isUnsupported(error, command)) return undefined;
  const row = commandTable.named(command);
  if (row?.command.flags.includes("module") !== true || error === FILTER_IS_FULL) return undefined;
  return `a ${command.toUpperCase()} that fails here (${toUnicode(error)})`;
}

export interface StreamListener {
  /** Returns true if a write may rightly find other data here than on its origin, and fail because of that. */
  mayHaveOtherData?(): boolean;
  /** Called with each error reply and the name of its command. */
  failed(text: string, command: string): void;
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
  client.onUnknownCommand = (name, firstArgument) => {
    const detail = firstArgument === undefined ? "" : ` (first argument: ${keyText(firstArgument)})`;
    if (!IGNORABLE_COMMANDS.has(name.toUpperCase())) stop(`the unknown command '${name}'${detail}`);
    return true;
  };
  client.onError = (text, command) => {
    listener.failed(toUnicode(text), command);
    const cause = fatalCauseOf(text) ?? moduleCauseOf(text, command, listener);
    if (cause !== undefined) stop(cause);
  };
  return client;
}
