// The internal client that replays the master's stream or the AOF. It skips admission and gets no replies. A
// command that is unknown or fails stops the replay, because the data would diverge from its origin's.
import { UNSUPPORTED_SUFFIX } from "../../../assembly/status.ts";
import { toUnicode } from "../../base/byte-text.ts";
import type { Args } from "../../engine/args.ts";
import type { Connection } from "../../io/sockets.ts";
import { keyText, OTHER_DATABASES_HINT, RdbError, TOO_MUCH_DATA } from "../../rdb/errors.ts";
import { formatRediSearchRecord, isRediSearchCommand } from "../../rdb/indexes/redisearch-commands.ts";
import { UnsupportedSearchError } from "../../rdb/indexes/stored-index.ts";
import { encodeRequest } from "../../resp/encode.ts";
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
import { NEEDS_NORMAL_CLIENT } from "../base/gates.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { Clients } from "../connections/clients.ts";

/** Commands that change no keys, and so may be skipped. */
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

/**
 * RedisBloom propagates an addition that a full Bloom filter has refused. The modules also propagate commands that
 * fail for some of their items, but an error inside an array does not stop the replay.
 */
const FILTER_IS_FULL = "ERR non scaling filter is full";

/** True if a command has failed for a limit or for its form, which other data cannot excuse. */
const isUnsupported = (error: string, command: string): boolean =>
  error.endsWith(UNSUPPORTED_SUFFIX) ||
  error === SYNTAX.message ||
  error.toLowerCase() === wrongArgumentCount(command).message.toLowerCase();

/** Describes a failed command, if it must stop the replay. */
function failureCauseOf(error: string, command: string, listener: StreamListener): string | undefined {
  if (listener.mayHaveOtherData?.() === true && !isUnsupported(error, command)) return undefined;
  if (listener.wasLoggedFailing?.(error, command) === true) return undefined;
  const name = command.toUpperCase().replace("|", " ");
  if (IGNORABLE_COMMANDS.has(name.split(" ")[0]!) || error === FILTER_IS_FULL) return undefined;
  return `a ${name} that fails here (${toUnicode(error)})`;
}

export interface StreamListener {
  /** Returns true if a write may rightly find other data here than on its origin, and fail because of that. */
  mayHaveOtherData?(): boolean;
  /** Returns true if the origin logs this command although it fails in the same way there. */
  wasLoggedFailing?(error: string, command: string): boolean;
  /** Called with each error reply and the name of its command. */
  failed?(text: string, command: string): void;
  /**
   * Called when the replay stops.
   * @param cause describes what the stream contains that cannot run here
   * @param isDueToData true if `mayHaveOtherData` would have excused the failure
   */
  stopped(cause: string, isDueToData: boolean): void;
  /** Applies a control record, or throws an RdbError. Default: control records are ignored. */
  controlRecord?(text: string): void;
}

const recordCauseOf = (error: RdbError): string =>
  error instanceof UnsupportedSearchError
    ? `the ${error.subject} (${error.reason})`
    : `an invalid record (${error.message})`;

/** Runs a command of RediSearch as a control record: at once, or in its turn if a transaction is open. */
function replayRediSearch(client: ClientConnection, args: Args, stop: (cause: string) => void): void {
  const { decoder, transaction } = client;
  const record = formatRediSearchRecord(Array.from({ length: args.count }, (_, i) => args.latin1(i)));
  if (transaction === undefined) return client.onControlRecord?.(record);
  transaction.streamBytes += decoder.at - decoder.start;
  if (!transaction.queue.add(decoder, args, true, encodeRequest(["ECHO", record]))) stop(TOO_MUCH_DATA);
}

export function createStreamClient(
  clients: Clients,
  connection: Connection,
  listener: StreamListener,
): ClientConnection {
  const client = clients.adoptMaster(connection);
  client.closedGates |= NEEDS_NORMAL_CLIENT;
  client.replyMode = "off";
  const stop = (cause: string, isDueToData = false): void => {
    listener.stopped(cause, isDueToData);
    client.finish();
  };
  client.onControlRecord = (text) => {
    try {
      listener.controlRecord?.(text);
    } catch (error) {
      if (!(error instanceof RdbError)) throw error;
      stop(recordCauseOf(error));
    }
  };
  client.onUnknownCommand = (args) => {
    const name = args.text(0);
    const detail = args.count > 1 ? ` (first argument: ${keyText(args.view(1))})` : "";
    if (args.count > 1 && isRediSearchCommand(name)) replayRediSearch(client, args, stop);
    else if (!IGNORABLE_COMMANDS.has(name.toUpperCase())) stop(`the unknown command '${name}'${detail}`);
    return true;
  };
  client.onError = (text, command) => {
    listener.failed?.(toUnicode(text), command);
    const fatalCause = fatalCauseOf(text);
    if (fatalCause !== undefined) return stop(fatalCause);
    const cause = failureCauseOf(text, command, listener);
    if (cause !== undefined) stop(cause, !isUnsupported(text, command));
  };
  return client;
}
