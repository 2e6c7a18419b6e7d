// Runs a server node in the test process without sockets. Clients are fake connections (`Peer`), so a test
// controls chunk boundaries, backpressure and disconnects.
import type { ByteRange, BorrowedBytes } from "../../src/io/output/output-queue.ts";
import type { Connection, ConnectionHandler } from "../../src/io/sockets.ts";
import { Config } from "../../src/config/config.ts";
import { applyLines } from "../../src/config/parse.ts";
import { Node } from "../../src/server/node.ts";
import type { Scope } from "./cleanup.ts";
import { type Argument, encodeRequest, ReplyReader } from "./resp.ts";
import { tempDir } from "./temp.ts";
import { checkReply } from "./unexpected.ts";

/**
 * A bare node opens no AOF by itself. A script that passes the threshold replies later, which a synchronous test would
 * miss on a slow machine.
 */
const DEFAULTS = {
  appendonly: "no",
  "cluster-enabled": "no",
  "cluster-solo": "yes",
  "busy-reply-threshold": "3600000",
};

/**
 * Creates a "bare" node, which does not listen on a port or run background tasks.
 * @param isDurable if false, the node treats its directory as temporary and skips fsync
 */
export function bareNode(
  scope: Scope,
  directives: Readonly<Record<string, string>> = {},
  isDurable = false,
): Node {
  const dir = directives["dir"] ?? tempDir(scope);
  const node = nodeIn(dir, { ...DEFAULTS, ...directives }, isDurable);
  node.persistence.hasLoaded = true;
  scope.defer(() => node.stop());
  return node;
}

/** Creates a node without starting it. The directory may contain files from an earlier node. */
export function nodeIn(dir: string, directives: Readonly<Record<string, string>>, isDurable = false): Node {
  const config = new Config();
  const settings = { ...directives, dir, logfile: "node.log" };
  const lines = Object.entries(settings).map(([name, value]) => {
    const words = [name, ...value.split(" ")];
    return { text: words.join(" "), words, where: "the test" };
  });
  applyLines(config, lines, { read: () => "", expand: () => [] });
  return new Node(config, isDurable);
}

/** Returns a node's modules by name, for a test that constructs one more instance of a server class. */
export function modulesOf({ layers }: Node) {
  const { base, writes, pubsub, execution, persistence, replication, migration, cluster } = layers;
  return {
    ...base,
    ...writes,
    ...pubsub,
    ...execution,
    ...persistence,
    ...replication,
    ...migration,
    ...cluster,
  };
}

/** Returns a function that reads what the node has propagated since the previous read. */
export function logOf(node: Node): () => string {
  node.backlog.window = 1 << 24;
  const reader = node.backlog.open("test");
  if (reader === undefined) throw new Error("cannot open a backlog reader");
  return () => {
    let text = "";
    for (let run = node.backlog.peek(reader); run.length > 0; run = node.backlog.peek(reader)) {
      text += Buffer.from(run).toString("latin1");
      node.backlog.advance(reader, run.length);
    }
    return text;
  };
}

/** Loads the RDB file in a bare node's directory, as a master would. */
export function loadDump(node: Node): void {
  node.persistence.beginLoading(true, () => {});
  while (!node.persistence.continueLoading());
}

/**
 * A fake client connection to a node from `bareNode`. The node uses this object as a socket, and the test
 * uses it as the client.
 */
export class Peer {
  readonly remoteAddress = "127.0.0.1";
  readonly remotePort: number;
  readonly localAddress = "127.0.0.1";
  readonly localPort = 1;
  readonly urlLogins = [];
  readonly isPaused = false;
  readonly descriptor = -1;
  readonly barrierBytes = 0;
  readonly canSendZeroCopy = true;
  queuedBytes = 0;
  readonly sharedBytes = 0;
  isClosed = false;
  isFinished = false;
  /** If false, the client stops reading: further output counts as queued until `drain`. */
  reads = true;
  readonly #user: ConnectionHandler;
  /** Number of writes from the node to this connection. `sentBytes` is their total size. */
  sendCount = 0;
  sentBytes = 0;
  #sent: Buffer[] = [];
  static #lastPort = 1000;

  constructor(node: Node) {
    this.remotePort = ++Peer.#lastPort;
    const user = node.clients.accept(this as unknown as Connection);
    if (user === undefined) throw new Error("the node refused the connection");
    this.#user = user;
  }

  probeEof(): boolean {
    return this.isClosed;
  }

  get queuedBlocks(): number {
    return this.queuedBytes > 0 ? 1 : 0;
  }

  /** Delivers bytes to the node as one chunk. Returns and clears the node's output, decoded as Latin-1. */
  chunk(bytes: Uint8Array | string): string {
    this.#deliver(typeof bytes === "string" ? Buffer.from(bytes, "latin1") : bytes);
    return this.takeOutput();
  }

  #deliver(bytes: Uint8Array): void {
    if (!this.isClosed) this.#user.received(bytes);
  }

  /** Sends a request like `ask`, but leaves the reply for `takeOutput`. */
  submit(...args: readonly Argument[]): void {
    this.#deliver(encodeRequest(args));
  }

  ask(...args: readonly Argument[]): string {
    return this.chunk(encodeRequest(args));
  }

  /** Like `ask`, but throws if the output contains an error reply. */
  must(...args: readonly Argument[]): string {
    return checkOutput(this.ask(...args), args);
  }

  /** Like `chunk`, but throws if the output contains an error reply. */
  mustChunk(bytes: Uint8Array | string): string {
    return checkOutput(this.chunk(bytes), [bytes]);
  }

  /** Returns and clears the output received so far. */
  takeOutput(): string {
    const text = this.peek();
    this.#sent = [];
    return text;
  }

  /** Returns the output received so far without clearing it. */
  peek(): string {
    return Buffer.concat(this.#sent).toString("latin1");
  }

  send(all: Uint8Array, from = 0, to = all.length): void {
    const bytes = all.subarray(from, to);
    if (this.isClosed || this.isFinished) return;
    this.sendCount++;
    this.sentBytes += bytes.length;
    this.#sent.push(Buffer.from(bytes));
    if (!this.reads) this.queuedBytes += bytes.length;
  }

  sendZeroCopy(head: ByteRange, body: BorrowedBytes, tail: Uint8Array): void {
    const view = ({ bytes, from, length }: ByteRange): Uint8Array => bytes.subarray(from, from + length);
    this.send(Buffer.concat([view(head), view(body), tail]));
    body.release();
  }

  /** Empties the send queue and notifies the node, which may immediately send more. */
  drain(): void {
    if (this.queuedBytes === 0) return;
    this.queuedBytes = 0;
    this.#user.drained?.();
  }

  finish(): void {
    this.isFinished = true;
  }

  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.#user.closed();
  }

  keepAlive(): void {}

  onDrain(): void {}

  pauseInput(): void {}

  resumeInput(): void {}
}

function checkOutput(output: string, request: readonly Argument[]): string {
  if (!/^[-!]/m.test(output)) return output;
  const reader = new ReplyReader();
  reader.feed(Buffer.from(output, "latin1"));
  for (let reply = reader.next(); reply !== undefined; reply = reader.next())
    checkReply(reply.value, request);
  return output;
}
