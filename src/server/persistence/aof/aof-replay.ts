// Replays one file of the AOF: an RDB, commands, or an RDB followed by commands (before Redis 7). Commands
// run like those of a master's stream.
import { EXPIRED_ALIVE } from "../../../../assembly/abi.ts";
import { joinBytes } from "../../../base/copies.ts";
import type { Config } from "../../../config/config.ts";
import { crc32a } from "../../../io/hash.ts";
import type { Log } from "../../../io/serving/log.ts";
import { unconnected } from "../../../io/sockets.ts";
import type { AckState } from "../../../log/aof-ack-state.ts";
import type { StreamPosition } from "../../../log/aof-position.ts";
import { AofError, AofScanner } from "../../../log/aof-scanner.ts";
import { hasRdbSignature, RDB_SIGNATURE_BYTES } from "../../../rdb/header.ts";
import { codecOf, KeyspaceSink, type KeyspaceParts } from "../../../rdb/keyspace-sink.ts";
import { RdbReader } from "../../../rdb/reader.ts";
import { SYNTAX } from "../../../resp/errors.ts";
import type { Emitter } from "../../base/emitter.ts";
import type { ClientConnection } from "../../connections/client.ts";
import type { Clients } from "../../connections/clients.ts";
import type { Dispatcher } from "../../execution/dispatch.ts";
import type { NodeFunctions } from "../../execution/scripting/functions.ts";
import { createStreamClient } from "../../execution/stream-client.ts";
import type { Changes } from "../../writes/changes.ts";
import { verifiesRdb } from "../dump-loader.ts";
import type { DataReader } from "../stepped-load.ts";
import type { StoredCatalog } from "../stored-catalog.ts";

/** A file of commands starts with a RESP array or an annotation. */
const FIRST_BYTES = "*#";

const FAILED_COMMAND_HINT =
  "The AOF's files may be damaged, or may not belong together: use a backup or a replica. To skip such commands instead, back up the AOF, load it in a server with propagation-error-behavior ignore, and run BGREWRITEAOF";

/**
 * Before version 7, Redis can log a whole script that has failed after its first write. Redis and Valkey log
 * `SET … IFEQ GET GET` without its operand.
 */
const wasLoggedFailing = (error: string, command: string): boolean =>
  command === "set"
    ? error === SYNTAX.message
    : /^eval(sha)?$/.test(command) && !error.startsWith("NOSCRIPT");

export interface AofReplayParts {
  readonly config: Config;
  readonly log: Log;
  readonly keyspace: KeyspaceParts;
  readonly changes: Changes;
  readonly clients: Clients;
  readonly dispatcher: Pick<Dispatcher, "receive">;
  readonly functions: NodeFunctions;
  readonly storedCatalog: StoredCatalog;
  readonly controlRecord: Emitter<[client: ClientConnection, text: string]>;
}

/** A well-formed AOF that contains a command that this node cannot run. */
export class AofCommandError extends AofError {}

export abstract class AofReplay implements DataReader {
  #head = new Uint8Array(0);
  #fedBytes = 0;
  #inputBytes = Infinity;
  #sink: KeyspaceSink | undefined;
  #rdb: RdbReader | undefined;
  #scanner: AofScanner | undefined;
  #client: ClientConnection | undefined;
  /** The first command that cannot run here, and its distance from the end of the input. */
  #unsupported: { readonly what: string; readonly bytesBeforeEnd: number } | undefined;

  /** @param previous the reader of the AOF's preceding file */
  constructor(
    protected readonly parts: AofReplayParts,
    private readonly previous: AofReplay | undefined,
  ) {}

  /**
   * The file ends inside a command or a transaction, after a valid prefix of `validBytes`.
   * @param argumentAt the offset of the argument in which the file ends, if any
   */
  protected abstract onTruncated(validBytes: number, argumentAt?: number): void;

  /** The RDB's `used-mem` field. */
  get usedMemory(): number {
    return this.#sink?.usedMemory ?? 0;
  }

  /** Keys loaded from the RDB so far. */
  get keys(): number {
    return this.#sink?.keys ?? 0;
  }

  get position(): StreamPosition | undefined {
    return this.#scanner?.position;
  }

  get ackState(): AckState | undefined {
    return this.#scanner?.ackState.last;
  }

  get #hasUnloggedWrites(): boolean {
    const { previous } = this;
    return (
      this.#scanner?.hasUnloggedWrites === true || (previous !== undefined && previous.#hasUnloggedWrites)
    );
  }

  expect(bytes: number): void {
    this.#inputBytes = bytes;
  }

  /** Throws RdbError, AofError and OUT_OF_MEMORY. */
  feed(bytes: Uint8Array): void {
    this.#fedBytes += bytes.length;
    if (this.#rdb !== undefined) return this.#rdb.feed(bytes);
    if (this.#scanner !== undefined) return this.#scanner.feed(bytes);
    const all = joinBytes([this.#head, bytes]);
    this.#head = all;
    if (all.length >= RDB_SIGNATURE_BYTES) this.#begin(all);
  }

  /** Throws like `feed`, and DiskError. */
  finish(): void {
    if (this.#rdb === undefined && this.#scanner === undefined) this.#begin(this.#head);
    this.#rdb?.finish();
    const scanner = this.#scanner;
    if (scanner === undefined || scanner.isComplete) return;
    if (scanner.isInTransaction) this.parts.log.warn("Revert incomplete MULTI/EXEC transaction in AOF file");
    this.onTruncated(scanner.completeOffset, scanner.unfinishedArgumentAt);
  }

  abandon(): void {
    this.#rdb?.abandon();
    const client = this.#client;
    this.#client = undefined;
    if (client === undefined) return;
    client.input.release();
    client.connection.close();
    this.parts.clients.remove(client);
  }

  #begin(all: Uint8Array): void {
    this.#head = new Uint8Array(0);
    if (all.length === 0 || FIRST_BYTES.includes(String.fromCharCode(all[0]!))) return this.#scan(all);
    if (!hasRdbSignature(all)) throw new AofError("unknown file format, neither an RDB nor RESP commands", 0);
    const { config, functions, keyspace, storedCatalog } = this.parts;
    const library = (code: Uint8Array): void => functions.loadFromRdb(code);
    const indexes = storedCatalog.createLoader();
    this.#sink = new KeyspaceSink(keyspace, { aux: () => {}, library, indexes, mayParkKeys: true });
    const verifies = verifiesRdb(config, keyspace.rdb);
    this.#rdb = new RdbReader(this.#sink, codecOf(keyspace.rdb), verifies, (rest) => this.#scan(rest));
    this.#rdb.expect(this.#inputBytes);
    this.#rdb.feed(all);
  }

  /** @param bytes the tail of the input so far */
  #scan(bytes: Uint8Array): void {
    this.#scanner ??= new AofScanner(
      crc32a,
      (requests, offsetAt) => this.#run(requests, offsetAt),
      this.#fedBytes - bytes.length,
    );
    this.#scanner.feed(bytes);
  }

  #run(requests: Uint8Array, offsetAt: (bytesBeforeEnd: number) => number): void {
    const { changes, dispatcher, keyspace } = this.parts;
    const client = (this.#client ??= this.#createClient());
    changes.log.isMuted = true;
    // Commands must see the keys that they saw originally, including keys that have expired since.
    keyspace.memory.withExpired(EXPIRED_ALIVE, () => dispatcher.receive(client, requests));
    changes.log.isMuted = false;
    if (this.#unsupported !== undefined)
      throw new AofCommandError(
        `the file contains ${this.#unsupported.what}`,
        offsetAt(this.#unsupported.bytesBeforeEnd),
      );
    if (client.isFinishing) throw new AofError("a command cannot be parsed", offsetAt(0));
  }

  #createClient(): ClientConnection {
    const { clients, config } = this.parts;
    const skipsFailures =
      config.loaded.has("propagation-error-behavior") &&
      config.value("propagation-error-behavior") === "ignore";
    const client: ClientConnection = createStreamClient(clients, unconnected(), {
      // A logged script may expect a call to fail, and catch the error.
      mayHaveOtherData: () => skipsFailures || client.isInScript || this.#hasUnloggedWrites,
      wasLoggedFailing,
      failed: (text, command) =>
        this.parts.log.warn(`A command from the append only file failed: ${text} (command '${command}')`),
      stopped: (cause, isDueToData) => {
        const what = isDueToData ? `${cause}. ${FAILED_COMMAND_HINT}` : cause;
        const { decoder, input } = client;
        const bytesBeforeEnd = input.isSpilled ? input.bufferedBytes : input.end - decoder.start;
        this.#unsupported ??= { what, bytesBeforeEnd };
      },
      controlRecord: (text) => {
        this.parts.storedCatalog.replay(text);
        this.parts.controlRecord.emit(client, text);
      },
    });
    return client;
  }
}
