// The connection of a replica to its master: AUTH, REPLCONF, PSYNC, the RDB, and then the command stream.
//
// The link must not pass for a replica that stores data. It announces no port and no node ID, so no failover
// can promote it. It acknowledges only offset 0, so it never satisfies WAIT.
import { withHint } from "../../admin/text/connection-hints.ts";
import { printableLine } from "../../base/printable.ts";
import { addressText, connectTo } from "../../client/address.ts";
import { requestName } from "../../client/command-link.ts";
import { ignoreErrorReply, NodeReplyError, OperatorError } from "../../client/errors.ts";
import type { Target } from "../../client/resp-client.ts";
import { every, Sequence, type Timer } from "../../io/clock.ts";
import { reasonOf } from "../../io/reason.ts";
import type { Connection } from "../../io/sockets.ts";
import { retryWhile } from "../../io/time/polling.ts";
import type { StreamPosition } from "../../log/aof-position.ts";
import { PayloadReader } from "../../replication/payload.ts";
import { parsePsyncReply } from "../../replication/psync.ts";
import { CAPABILITY_ARGUMENTS, VALKEY_FORMAT_RELEASE } from "../../replication/rdb-support.ts";
import { encodeRequest, type Part } from "../../resp/encode.ts";
import { ReplyError, withoutArguments } from "../../resp/errors.ts";
import { ReplyReader, type ReplyValue } from "../../resp/reply-reader.ts";
import { REPLY_TIMEOUT_MS } from "../deployment.ts";
import { LinkInput, LinkLost } from "./link-input.ts";

const CONNECT_TIMEOUT_MS = 10_000;
const KEEPALIVE_MS = 200;
const RETRY_MS = 250;
const READY_TIMEOUT_MS = 60_000;
const LF = 10;
const NEWLINE = Uint8Array.of(LF);
const HARMLESS_ACK = encodeRequest(["REPLCONF", "ACK", 0]);

/** The server does not allow replication: NOPERM, an unknown or renamed command, or another ERR. */
export class PsyncRefused extends OperatorError {}

/** The server cannot serve a replica now, for example because it is loading. */
export class PsyncPostponed extends OperatorError {}

/** After a full resync, the position is that of the RDB. */
export interface SyncStart extends StreamPosition {
  readonly type: "full" | "partial";
}

export interface LinkOptions {
  /** True if no command stream is wanted, so that the master buffers none. Default: false. */
  readonly isRdbOnly?: boolean;
  /** The longest silence of the master while the link waits for input. Default: 120 000. */
  readonly timeoutMs?: number;
}

/** Every method rejects with an OperatorError. The caller must call `close`. */
export class ReplicaLink {
  readonly address: string;
  readonly #input: LinkInput;
  readonly #replies = new ReplyReader();
  /** Reads the replies of pipelined requests in order. */
  readonly #reads = new Sequence();
  readonly #payload = new PayloadReader();
  #keepalive: Timer | undefined;
  #isAwaitingStream = false;

  private constructor(
    private readonly connection: Connection,
    target: Target,
    private readonly options: LinkOptions,
  ) {
    this.address = addressText(target);
    this.#input = new LinkInput(connection, this.address, options.timeoutMs ?? REPLY_TIMEOUT_MS);
  }

  /** Connects, authenticates, and announces every RDB format. Rejects with PsyncRefused if REPLCONF is denied. */
  static async open(target: Target, options: LinkOptions = {}): Promise<ReplicaLink> {
    let link: ReplicaLink | undefined;
    try {
      const connection = await connectTo(target, CONNECT_TIMEOUT_MS).catch((cause: unknown) => {
        throw new LinkLost(`${addressText(target)}: ${reasonOf(cause)}`, { cause });
      });
      link = new ReplicaLink(connection, target, options);
      await link.#handshake(target);
      return link;
    } catch (error) {
      link?.close();
      throw withHint(error, target);
    }
  }

  async #handshake({ username, password }: Target): Promise<void> {
    if (password !== undefined)
      await this.ask("AUTH", ...(username === undefined ? [] : [username]), password);
    await this.ask("REPLCONF", ...CAPABILITY_ARGUMENTS).catch((error: unknown) => {
      const isDenied = error instanceof NodeReplyError && !error.reply.startsWith("NOAUTH ");
      throw isDenied ? new PsyncRefused(error.message) : error;
    });
    // Only Valkey knows this option. It sends hash field expiries only to a replica of its own release.
    await this.ask("REPLCONF", "version", `${VALKEY_FORMAT_RELEASE}.0.0`).catch(ignoreErrorReply);
    if (this.options.isRdbOnly === true) await this.ask("REPLCONF", "rdb-only", 1).catch(ignoreErrorReply);
  }

  /** The bytes of the RDB so far. A diskless transfer has no total. */
  get progress(): PayloadReader["progress"] {
    return this.#payload.progress;
  }

  /**
   * Sends a request at once, so calls can be pipelined. Only valid before PSYNC. Rejects with a NodeReplyError on
   * an error reply. A master rejects PSYNC while it has unsent replies.
   */
  async ask(...request: readonly Part[]): Promise<ReplyValue> {
    const reply = await this.#request(request, (reader) => reader.next());
    if (!(reply instanceof ReplyError)) return reply;
    throw new NodeReplyError(this.address, requestName(request), errorText(reply.message));
  }

  /**
   * Sends PSYNC at once, and resolves when the master has replied. Rejects with PsyncRefused or PsyncPostponed.
   * @param from where to resume. Default: request a full resync.
   */
  async psync(from?: StreamPosition): Promise<SyncStart> {
    const request = from === undefined ? ["PSYNC", "?", -1] : ["PSYNC", from.replId, from.offset + 1];
    // Empty lines are keepalives.
    const line = await this.#request(request, (reader) => reader.nextLine() || undefined);
    const reply = parsePsyncReply(line, from !== undefined);
    if (reply.type === "full") return reply;
    if (reply.type === "partial") {
      this.#startKeepalive();
      return { type: "partial", replId: reply.replId ?? from!.replId, offset: from!.offset };
    }
    if (reply.type === "invalid")
      throw new PsyncRefused(`${this.address} sent an invalid reply to PSYNC: ${errorText(line)}`);
    const message = `${this.address} rejected PSYNC: ${errorText(line.slice(1))}`;
    throw isTemporary(line.slice(1)) ? new PsyncPostponed(message) : new PsyncRefused(message);
  }

  /** Requests a full resync, and repeats the request for up to a minute while the master postpones it. */
  psyncWhenReady(): Promise<SyncStart> {
    const isPostponed = (error: unknown): boolean => error instanceof PsyncPostponed;
    return retryWhile(isPostponed, () => this.psync(), {
      intervalMs: RETRY_MS,
      timeoutMs: READY_TIMEOUT_MS,
    });
  }

  /** Passes the RDB of a full resync to `consume`, which may keep the bytes. Waits for each call's promise. */
  async readRdb(consume: (bytes: Uint8Array) => void | Promise<void>): Promise<void> {
    // After an RDB alone, the master closes the connection. A late keepalive would reset it and discard the end.
    if (this.options.isRdbOnly !== true) this.#startKeepalive();
    for (;;) {
      const chunk = await this.#input.next().catch((error: LinkLost) => {
        throw new LinkLost(
          `${error.message} during the RDB transfer. If its log names repl-timeout or client-output-buffer-limit, raise that setting. Then run the command again.`,
        );
      });
      const { pieces, ended, rest, error } = this.#payload.take(chunk);
      if (error !== undefined) throw new OperatorError(`${this.address}: ${printableLine(error)}`);
      for (const piece of pieces) await consume(piece);
      if (!ended) continue;
      this.#input.unshift(rest);
      this.#isAwaitingStream = true;
      if (this.options.isRdbOnly !== true) this.connection.send(HARMLESS_ACK);
      return;
    }
  }

  /** Returns the next chunks of the command stream: at least one, and about `wantedBytes` at most. Rejects with LinkLost. */
  async readStream(wantedBytes: number): Promise<Uint8Array[]> {
    const chunks = await this.#input.nextBatch(wantedBytes);
    this.#isAwaitingStream = false;
    return chunks;
  }

  close(): void {
    this.#keepalive?.stop();
    this.#input.close();
  }

  /**
   * After a diskless transfer, the stream starts with an ACK, and Redis ignores one that comes too early. Later,
   * empty lines prevent `repl-timeout`. Unlike an ACK, they do not count for slotmesh's `min-replicas-to-write`.
   */
  #startKeepalive(): void {
    this.#keepalive ??= every(KEEPALIVE_MS, () => {
      if (this.connection.isClosed) this.#keepalive?.stop();
      else this.connection.send(this.#isAwaitingStream ? HARMLESS_ACK : NEWLINE);
    });
  }

  /** Feeds the reader one line at a time, so that it never takes bytes that follow the reply. */
  #request<T>(request: readonly Part[], read: (reader: ReplyReader) => T | undefined): Promise<T> {
    this.connection.send(encodeRequest(request));
    return this.#reads.run(async () => {
      for (;;) {
        const chunk = await this.#input.next();
        const end = chunk.indexOf(LF) + 1 || chunk.length;
        this.#input.unshift(chunk.subarray(end));
        this.#replies.feed(chunk.subarray(0, end));
        try {
          const reply = read(this.#replies);
          if (reply !== undefined) return reply;
        } catch (cause) {
          throw new OperatorError(`${this.address}: ${reasonOf(cause)}`, { cause });
        }
      }
    });
  }
}

/** Returns true for an error reply after which a later PSYNC may succeed. */
export const isTemporary = (reply: string): boolean =>
  /^(LOADING|NOMASTERLINK|MASTERDOWN|BUSY|TRYAGAIN) /.test(reply);

/** A server on which AUTH is renamed quotes the password in its error. */
const errorText = (reply: string): string => printableLine(withoutArguments(reply));
