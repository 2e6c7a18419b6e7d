// The replica side of replication, as a state machine without I/O: events go in, effects come out. It runs
// the handshake, receives the RDB, sends acknowledgements and decides when to reconnect. The server owns the
// socket, the data and the clock.
//
//   idle -> waiting -> connecting -> ping -> replconf -> (probe) -> psync -> (transfer -> loading) -> online
//             ^------------------------------------ any error ------------------------------------------'
import { byteText, toUnicode } from "../base/byte-text.ts";
import { invariant, stepChecks } from "../base/invariant.ts";
import { TOO_OLD } from "../base/protocol-level.ts";
import { encodeRequest, type Part } from "../resp/encode.ts";
import { PSYNC_FAILOVER_TO_MASTER } from "../resp/errors.ts";
import { LinkSilence } from "./link-silence.ts";
import { MASTER_CAPABILITY, MEMBER_CAPABILITY, STAMP_CAPABILITY } from "./member-capabilities.ts";
import { hasLevel, isMasterTooOld, PROBED_OPTIONS } from "./peer-level.ts";
import { PayloadReader } from "./payload.ts";
import { parsePsyncReply } from "./psync.ts";
import {
  CAPABILITY_ARGUMENTS,
  DATABASE_INDEXES_CAPABILITY,
  VALKEY_FORMAT_RELEASE,
  PINNED_CAPABILITY,
} from "./rdb-support.ts";
import type { ReplicaEffect, ReplicaEvent, ReplicaContext } from "./replica-events.ts";

type Phase =
  | { readonly name: "idle" }
  | { readonly name: "waiting"; readonly retryAtMs: number }
  | { readonly name: "connecting" | "ping" | "psync" }
  /**
   * The RDB has been received and is being loaded. `switchesMaster` is set if the master's address changed
   * during the load. The replica then finishes the load and connects to the new address, instead of going
   * online on the current link.
   */
  | { readonly name: "loading"; readonly switchesMaster?: true }
  | { readonly name: "replconf"; readonly pendingReplies: string[]; hasLevel: boolean }
  /** The master has announced no protocol level, and may be too old. */
  | { readonly name: "probe"; readonly replies: string[] }
  | {
      readonly name: "transfer";
      readonly replId: string | undefined;
      readonly offset: number;
      payload: PayloadReader;
    }
  | { readonly name: "online"; readonly sinceMs: number };

/** The state of the link, as ROLE and INFO report it. */
export type LinkState = "none" | "connect" | "connecting" | "handshake" | "sync" | "connected";

const RETRY_FIRST_MS = 100;
const RETRY_MAX_MS = 1000;
/** Each attempt after unsupported data costs the master a full sync, so the delay grows faster and further. */
const BACKOFF_FACTOR = 4;
const BACKOFF_MAX_MS = 60_000;
const LOAD_FAILED = "Failed trying to load the MASTER synchronization DB: ";
const VERSION_REQUEST = "REPLCONF version";
const CHALLENGE_REQUEST = "REPLCONF challenge";
const ACK_EVERY_MS = 1000;
/**
 * Silence after which a replica that is not online probes its link. It must be well above the second between a
 * master's keepalives, because redis-server restarts `repl-diskless-sync-delay` at any input from the replica.
 */
const PROBE_AFTER_MS = 3000;
const LINE_LIMIT = 65536;
/**
 * Maximum bytes of the replication stream buffered while the RDB loads. Equals a master's default output
 * buffer limit for replicas.
 */
const BUFFER_LIMIT_BYTES = 256 << 20;
const LF = 10;

export class ReplicaMachine {
  #phase: Phase = { name: "idle" };
  #master: { host: string; port: number } | undefined;
  #line: Uint8Array = new Uint8Array(0);
  #buffered: Uint8Array[] = [];
  #bufferedBytes = 0;
  /**
   * The reason why the link was lost, or must be closed, while the RDB was loading. The reconnect is deferred
   * until the load has finished.
   */
  #linkLostReason: string | undefined;
  #retryMs = RETRY_FIRST_MS;
  /** The delay after the next unsupported data. A link must last for BACKOFF_MAX_MS to reset it. */
  #backoffMs = RETRY_FIRST_MS;
  #unsupportedReason: string | undefined;
  /** The number of `PSYNC … FAILOVER` requests to the current master. */
  #failoverRequestCount = 0;
  #receivedAtMs = 0;
  #ackAtMs = 0;
  #wentDownAtMs = 0;
  #nowMs = 0;
  #effects: ReplicaEffect[] = [];
  readonly #silence = new LinkSilence();

  constructor(
    private readonly context: ReplicaContext,
    private readonly bufferLimitBytes = BUFFER_LIMIT_BYTES,
  ) {}

  get master(): { readonly host: string; readonly port: number } | undefined {
    return this.#master;
  }

  get state(): LinkState {
    switch (this.#phase.name) {
      case "idle":
        return "none";
      case "waiting":
        return "connect";
      case "transfer":
      case "loading":
        return "sync";
      case "online":
        return "connected";
      case "connecting":
        return "connecting";
      default:
        return "handshake";
    }
  }

  get isOnline(): boolean {
    return this.#phase.name === "online";
  }

  /** Time at which bytes were last received from the master. */
  get receivedAtMs(): number {
    return this.#receivedAtMs;
  }

  /** Time at which the link last went down; 0 if that has never happened. */
  get wentDownAtMs(): number {
    return this.#wentDownAtMs;
  }

  /** Bytes of the stream that wait until the RDB has loaded. */
  get bufferedBytes(): number {
    return this.#bufferedBytes;
  }

  /** Bytes of the RDB received so far, and the total size if the master announced it. */
  get transferProgress(): { readonly received: number; readonly total: number | undefined } | undefined {
    return this.#phase.name === "transfer" ? this.#phase.payload.progress : undefined;
  }

  /** Defined from meeting unsupported data until the link is up again. */
  get backoff(): { readonly reason: string; readonly retryAtMs: number } | undefined {
    const reason = this.#unsupportedReason;
    if (reason === undefined) return undefined;
    return { reason, retryAtMs: this.#phase.name === "waiting" ? this.#phase.retryAtMs : this.#nowMs };
  }

  /** Records that the server has read from an online link itself, instead of passing a `received` event. */
  noteStreamRead(nowMs: number): void {
    this.#receivedAtMs = this.#nowMs = nowMs;
  }

  step(event: ReplicaEvent, nowMs: number): readonly ReplicaEffect[] {
    this.#nowMs = nowMs;
    this.#effects = [];
    switch (event.type) {
      case "replicate":
        this.#master = { host: event.host, port: event.port };
        this.#failoverRequestCount = 0;
        if (this.#phase.name === "loading" && event.sharesHistory === true)
          this.#phase = { name: "loading", switchesMaster: true };
        else this.#reconnect();
        break;
      case "stop":
        this.#closeLink();
        this.#master = undefined;
        this.#phase = { name: "idle" };
        break;
      case "connected":
        if (this.#phase.name !== "connecting") break;
        this.#receivedAtMs = nowMs;
        this.#phase = { name: "ping" };
        this.#send("PING");
        break;
      case "closed":
        // Finish loading a completely received RDB: it may be the only remaining copy of a failed master's
        // data.
        if (this.#phase.name === "loading") this.#linkLostReason ??= event.reason;
        else if (this.#hasLink()) this.#fail(event.reason, "warning");
        break;
      case "received":
        this.#receivedAtMs = nowMs;
        this.#receive(event.bytes);
        break;
      case "loaded":
        this.#onLoaded();
        break;
      case "loadFailed":
        // Closing the link aborts a load, which also produces this event. In that case the state is no longer
        // "sync", and the event is ignored.
        if (this.state === "sync") this.#fail(LOAD_FAILED + event.reason, "warning");
        break;
      case "unsupported":
        if (this.#hasLink()) this.#backOff(event.reason);
        break;
      case "tooLarge":
        if (this.#hasLink()) this.#backOff(event.reason, BACKOFF_MAX_MS);
        break;
      case "acknowledge":
        if (this.#phase.name === "online") this.#acknowledge();
        break;
      case "tick":
        this.#tick();
        break;
      default:
        event satisfies never;
    }
    if (stepChecks.areOn) this.#checkInvariants();
    return this.#effects;
  }

  #checkInvariants(): void {
    const { name } = this.#phase;
    invariant((name === "idle") === (this.#master === undefined), "only a node without a master is idle");
    invariant(name === "loading" || this.#bufferedBytes === 0, "the stream is buffered only during a load");
    invariant(name === "loading" || this.#linkLostReason === undefined, "only a load defers a reconnect");
  }

  #tick(): void {
    const phase = this.#phase;
    if (phase.name === "idle") return;
    if (phase.name === "waiting") {
      if (this.#nowMs >= phase.retryAtMs) this.#connect();
      return;
    }
    if (phase.name === "loading") {
      // The master must not time out the replica during a long load.
      return this.#sendKeepalive();
    }
    if (this.#nowMs - this.#receivedAtMs > this.context.timeoutMs) {
      this.#fail(
        `MASTER timeout: no data received for ${this.context.timeoutMs} ms (repl-timeout) in state '${phase.name}'`,
        "warning",
      );
    } else if (phase.name !== "transfer" && this.#tickSilence()) {
      // A transfer is exempt: it can wait for a slower replica, and a reconnect would repeat the full sync.
      this.#fail("the link is silent, although the cluster bus reaches the master", "warning");
    } else if (phase.name === "online") {
      if (this.#nowMs - phase.sinceMs >= BACKOFF_MAX_MS) this.#backoffMs = RETRY_FIRST_MS;
      if (this.#nowMs - this.#ackAtMs >= ACK_EVERY_MS) this.#acknowledge();
    } else if (phase.name !== "connecting" && this.#nowMs - this.#receivedAtMs >= PROBE_AFTER_MS) {
      // If the master's machine has restarted, it resets the connection only when it receives something.
      this.#sendKeepalive();
    }
  }

  #tickSilence(): boolean {
    const { offset, masterHeartbeat } = this.context;
    const link = { isOnline: this.isOnline, offset, receivedAtMs: this.#receivedAtMs };
    return this.#silence.tick(link, masterHeartbeat, this.#nowMs);
  }

  /** Sends a newline, which masters ignore, at most once per ACK_EVERY_MS. */
  #sendKeepalive(): void {
    if (this.#nowMs - this.#ackAtMs < ACK_EVERY_MS) return;
    this.#ackAtMs = this.#nowMs;
    this.#effects.push({ type: "send", bytes: Uint8Array.of(LF) });
  }

  #connect(): void {
    if (this.#master === undefined) return;
    if (this.context.isLoading) {
      this.#phase = { name: "waiting", retryAtMs: this.#nowMs };
      return;
    }
    this.#phase = { name: "connecting" };
    this.#receivedAtMs = this.#nowMs;
    this.#line = new Uint8Array(0);
    this.#effects.push({ type: "connect", ...this.#master });
  }

  #receive(bytes: Uint8Array): void {
    let rest = bytes;
    while (rest.length > 0) {
      const phase = this.#phase;
      switch (phase.name) {
        case "idle":
        case "waiting":
        case "connecting":
          return;
        case "transfer":
          rest = this.#receiveRdb(phase, rest);
          break;
        case "loading":
          return this.#bufferStream(rest);
        case "online":
          this.#effects.push({ type: "stream", bytes: rest });
          return;
        default:
          rest = this.#readLine(rest);
      }
    }
  }

  /**
   * Buffers the stream that arrives while the RDB loads. Bytes over the limit are dropped and requested again
   * after a reconnect.
   */
  #bufferStream(bytes: Uint8Array): void {
    if (this.#linkLostReason !== undefined) return;
    this.#bufferedBytes += bytes.length;
    if (this.#bufferedBytes <= this.bufferLimitBytes) this.#buffered.push(bytes.slice());
    else this.#linkLostReason = "the replication stream exceeded the buffer limit while the RDB was loading";
  }

  #readLine(bytes: Uint8Array): Uint8Array {
    const end = bytes.indexOf(LF);
    const part = end < 0 ? bytes : bytes.subarray(0, end);
    const line = new Uint8Array(this.#line.length + part.length);
    line.set(this.#line);
    line.set(part, this.#line.length);
    if (end < 0) {
      this.#line = line;
      if (line.length > LINE_LIMIT)
        this.#fail("Bad protocol from MASTER: the reply line is too long", "warning");
      return new Uint8Array(0);
    }
    this.#line = new Uint8Array(0);
    this.#onReply(toUnicode(byteText(line)).replace(/\r$/, ""));
    return bytes.subarray(end + 1);
  }

  #onReply(line: string): void {
    // An empty line is a keepalive that the master sends while it prepares its reply.
    if (line === "") return;
    const phase = this.#phase;
    if (phase.name === "ping") this.#onPingReply(line);
    else if (phase.name === "replconf") this.#onHandshakeReply(phase, line);
    else if (phase.name === "probe") this.#onProbeReply(phase.replies, line);
    else if (phase.name === "psync") this.#onPsyncReply(line);
  }

  #onPingReply(line: string): void {
    // A master whose disk fails still serves replicas, and needs one to take over.
    const alive = line.startsWith("+") || /^-(NOAUTH|NOPERM|MISCONF|ERR operation not permitted)/.test(line);
    if (!alive) return this.#fail(`Error reply to PING from master: ${line}`, "warning");
    const { user, password, port, announceIp, member, masterId, stamp, pinnedDatabases } = this.context;
    const pendingReplies: string[] = [];
    const ask = (name: string, ...parts: Part[]): void => {
      pendingReplies.push(name);
      this.#send(...parts);
    };
    if (password !== undefined) ask("AUTH", "AUTH", ...(user === undefined ? [] : [user]), password);
    ask("REPLCONF listening-port", "REPLCONF", "listening-port", port);
    if (announceIp !== undefined) ask("REPLCONF ip-address", "REPLCONF", "ip-address", announceIp);
    const own = [
      ...(member === undefined ? [] : ["capa", MEMBER_CAPABILITY + member]),
      ...(masterId === undefined ? [] : ["capa", MASTER_CAPABILITY + masterId]),
      ...(stamp === undefined ? [] : ["capa", STAMP_CAPABILITY + stamp]),
      ...(pinnedDatabases === undefined
        ? []
        : ["capa", PINNED_CAPABILITY + pinnedDatabases, "capa", DATABASE_INDEXES_CAPABILITY]),
    ];
    ask("REPLCONF capa", "REPLCONF", ...CAPABILITY_ARGUMENTS, ...own);
    if (this.context.needsProof === true) ask(CHALLENGE_REQUEST, "REPLCONF", "challenge", 1);
    // Without this, Valkey refuses a full sync of data with expiring hash fields. Redis rejects the option.
    ask(VERSION_REQUEST, "REPLCONF", "version", `${VALKEY_FORMAT_RELEASE}.0.0`);
    this.#phase = { name: "replconf", pendingReplies, hasLevel: false };
  }

  #onHandshakeReply(phase: Phase & { name: "replconf" }, line: string): void {
    const asked = phase.pendingReplies.shift();
    phase.hasLevel ||= hasLevel(line);
    if (asked === CHALLENGE_REQUEST) {
      // Other servers reject the request.
      if (line.startsWith("+")) this.#effects.push({ type: "challenge", text: line.slice(1) });
    } else if (line.startsWith("-") && asked !== VERSION_REQUEST) {
      if (asked === "AUTH")
        return this.#fail(`Unable to AUTH to MASTER (check masteruser and masterauth): ${line}`, "warning");
      this.#log("notice", `(Non critical) Master does not understand ${asked}: ${line}`);
    }
    if (phase.pendingReplies.length > 0) return;
    // This is the reply to VERSION_REQUEST, which only Valkey and slotmesh accept.
    if (phase.hasLevel || line.startsWith("-")) return this.#requestSync();
    this.#phase = { name: "probe", replies: [] };
    for (const option of PROBED_OPTIONS) this.#send("REPLCONF", option, "-", "-", "-");
  }

  #onProbeReply(replies: string[], line: string): void {
    if (replies.push(line) < PROBED_OPTIONS.length) return;
    if (isMasterTooOld(replies)) this.#fail(`the master ${TOO_OLD}`, "warning");
    else this.#requestSync();
  }

  #requestSync(): void {
    this.#phase = { name: "psync" };
    const { replId, offset, isFailingOver } = this.context;
    const asksFor = replId === undefined ? ["?", -1] : [replId, offset + 1];
    if (isFailingOver) this.#failoverRequestCount++;
    this.#send("PSYNC", ...asksFor, ...(isFailingOver ? ["FAILOVER"] : []));
  }

  #onPsyncReply(line: string): void {
    const answer = parsePsyncReply(line, this.context.replId !== undefined);
    if (this.context.isFailingOver) {
      const isAccepted = answer.type === "full" || answer.type === "partial";
      // An earlier request without a reply may have promoted the target, which a temporary error does not rule out.
      const isRepeated = this.#failoverRequestCount > 1;
      if (isAccepted || (isRepeated && line === `-${PSYNC_FAILOVER_TO_MASTER.message}`))
        this.#effects.push({ type: "failoverResult", refusal: undefined });
      else if (!isRepeated || answer.type !== "retryLater")
        this.#effects.push({ type: "failoverResult", refusal: line });
      if (!isAccepted)
        return this.#fail(`the FAILOVER target rejected the PSYNC request: ${line}`, "warning");
    }
    // Only slotmesh refuses the replica of another node. Any other server would replace this replica's data.
    if (this.context.isMasterUnidentified === true && (answer.type === "full" || answer.type === "unknown"))
      return this.#fail(
        "refusing a full sync until the master answers at this address on the cluster bus",
        "warning",
      );
    switch (answer.type) {
      case "full":
        this.#log("notice", `Full resync from master: ${answer.replId}:${answer.offset}`);
        return this.#expectRdb(answer.replId, answer.offset);
      case "partial":
        this.#log("notice", "Successful partial resynchronization with master.");
        this.#effects.push({ type: "partialResync", replId: answer.replId });
        return this.#goOnline();
      case "retryLater":
        return this.#fail(`Master is currently unable to PSYNC, retrying: ${line}`, "notice");
      case "invalid":
        return this.#fail(`Unexpected reply to PSYNC from master: ${line}`, "warning");
      case "unknown":
        // Fall back to SYNC. The RDB then has no replication ID, so a later partial resync is not possible.
        this.#log("notice", `Master does not support PSYNC, retrying with SYNC: ${line}`);
        this.#expectRdb(undefined, 0);
        return this.#send("SYNC");
      default:
        answer satisfies never;
    }
  }

  #expectRdb(replId: string | undefined, offset: number): void {
    this.#phase = { name: "transfer", replId, offset, payload: new PayloadReader() };
  }

  #receiveRdb(phase: Phase & { name: "transfer" }, bytes: Uint8Array): Uint8Array {
    const begun = phase.payload.hasHeader;
    const found = phase.payload.take(bytes);
    if (found.error !== undefined) {
      this.#fail(found.error, "warning");
      return new Uint8Array(0);
    }
    if (!begun && phase.payload.hasHeader) {
      const { replId, offset } = phase;
      this.#effects.push({ type: "rdbStart", replId, offset, size: phase.payload.progress.total });
    }
    for (const piece of found.pieces) this.#effects.push({ type: "rdbData", bytes: piece });
    if (found.ended) {
      this.#phase = { name: "loading" };
      this.#effects.push({ type: "rdbEnd" });
    }
    return found.rest;
  }

  #onLoaded(): void {
    if (this.#phase.name !== "loading") return;
    this.#log("notice", "MASTER <-> REPLICA sync: Finished with success");
    if (this.#phase.switchesMaster) return this.#reconnect();
    this.#goOnline();
    for (const bytes of this.#buffered) this.#effects.push({ type: "stream", bytes });
    this.#buffered = [];
    this.#bufferedBytes = 0;
    if (this.#linkLostReason !== undefined) this.#fail(this.#linkLostReason, "warning");
  }

  #goOnline(): void {
    this.#phase = { name: "online", sinceMs: this.#nowMs };
    this.#unsupportedReason = undefined;
    this.#retryMs = RETRY_FIRST_MS;
    // Acknowledge immediately: after a diskless sync, the master starts the stream only when it receives an
    // ACK. A replica that must not acknowledge needs the stream too, to catch up for a manual failover.
    if (this.context.suppressesAcks) this.#send("REPLCONF", "ACK", 0);
    else this.#acknowledge();
  }

  #acknowledge(): void {
    this.#ackAtMs = this.#nowMs;
    const { offset, syncedOffset, importWork, isStopping, suppressesAcks } = this.context;
    if (suppressesAcks) {
      this.#effects.push({ type: "send", bytes: Uint8Array.of(LF) }); // keepalive
      return;
    }
    // A master ignores the arguments after the offset that it does not know. Redis expects FACK to be the first.
    const synced = syncedOffset === undefined ? [] : ["FACK", syncedOffset];
    const stopping = isStopping === true ? ["STOPPING", 1] : [];
    const indexing = importWork === undefined ? [] : ["INDEXING", importWork];
    this.#send("REPLCONF", "ACK", offset, ...synced, ...stopping, ...indexing);
  }

  #fail(reason: string, level: "notice" | "warning", delayMs = this.#retryMs): void {
    if (this.#phase.name === "idle") return;
    this.#log(level, `Replication link to MASTER is down: ${reason}`);
    this.#closeLink();
    this.#phase = { name: "waiting", retryAtMs: this.#nowMs + delayMs };
    this.#retryMs = Math.min(this.#retryMs * 2, RETRY_MAX_MS);
  }

  #backOff(reason: string, delayMs = this.#backoffMs): void {
    this.#backoffMs = Math.min(delayMs * BACKOFF_FACTOR, BACKOFF_MAX_MS);
    this.#unsupportedReason = reason;
    const context = this.state === "sync" ? LOAD_FAILED : "";
    this.#fail(`${context}${reason}. Retrying in ${delayMs / 1000} seconds`, "warning", delayMs);
  }

  #reconnect(): void {
    this.#backoffMs = RETRY_FIRST_MS;
    this.#unsupportedReason = undefined;
    this.#closeLink();
    this.#retryMs = RETRY_FIRST_MS;
    this.#connect();
  }

  #closeLink(): void {
    if (this.#phase.name === "online") this.#wentDownAtMs = this.#nowMs;
    this.#buffered = [];
    this.#bufferedBytes = 0;
    this.#linkLostReason = undefined;
    if (this.#hasLink()) this.#effects.push({ type: "disconnect" });
  }

  #hasLink(): boolean {
    return this.#phase.name !== "idle" && this.#phase.name !== "waiting";
  }

  #send(...parts: Part[]): void {
    this.#effects.push({ type: "send", bytes: encodeRequest(parts) });
  }

  #log(level: "notice" | "warning", text: string): void {
    this.#effects.push({ type: "log", level, text });
  }
}
