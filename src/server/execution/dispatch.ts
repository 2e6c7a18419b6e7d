// The request loop. Each chunk from a socket is one batch, which runs in one execution frame (writes/frame.ts). Its
// requests run in order, and its replies go out in one write. A request that an engine command serves allocates no
// object, string or closure.
//
// The lookahead decodes up to 32 requests in place, and prefetches their keys. A request takes the first path that fits:
// 1. The fast path runs consecutive engine commands in one call, and a short transaction runs without being queued.
// 2. The request processor admits, routes and runs one request of the lookahead.
// 3. The client's decoder reads a request that the lookahead omits, such as an inline one, for the request processor.
import { STATE_DB } from "../../../assembly/abi.ts";
import { copyBytes } from "../../base/copies.ts";
import type { GroupListener } from "../../io/poller/socket-group.ts";
import { MALFORMED, REQUEST } from "../../resp/decoder.ts";
import { nextChunkBytes } from "../connections/chunk-size.ts";
import { READY } from "../connections/client-state.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { CallTimer } from "./call-timer.ts";
import type { CommandRunner } from "./command-runner.ts";
import type { Parts } from "./parts.ts";
import type { FastPath } from "./pipeline/fast-path.ts";
import type { Lookahead } from "./pipeline/lookahead.ts";
import type { ShortTransactions } from "./pipeline/short-transactions.ts";
import type { RequestErrors } from "./request-errors.ts";
import type { RequestProcessor } from "./request-processor.ts";
import type { NodeTransactions } from "./transactions.ts";

const DB = STATE_DB >> 2;

interface DispatchParts extends Parts<
  | "requests"
  | "replies"
  | "output"
  | "stats"
  | "logs"
  | "frame"
  | "generations"
  | "blocking"
  | "tracking"
  | "pushes"
  | "memoryCeiling"
> {
  readonly errors: RequestErrors;
  readonly transactions: NodeTransactions;
  readonly processor: RequestProcessor;
  readonly lookahead: Lookahead;
  readonly fastPath: FastPath;
  readonly shortTransactions: ShortTransactions;
}

export class Dispatcher implements GroupListener {
  constructor(
    private readonly parts: DispatchParts,
    private runner: CommandRunner,
  ) {}

  get timer(): CallTimer {
    return this.runner.timer;
  }

  /** Times later batches with `timer`. A batch that is running keeps its timer. */
  setTimer(timer: CallTimer): void {
    this.runner = this.runner.withTimer(timer);
  }

  /** Appends a chunk to the client's input and runs it. */
  receive(client: ClientConnection, chunk: Uint8Array): void {
    if (client.state !== READY) return client.bufferChunk(chunk);
    client.input.receive(chunk);
    this.#runChunk(client, chunk.length);
  }

  /** Like `receive`, for a chunk at the start of the request arena. The client must be ready. */
  receiveInPlace(client: ClientConnection, length: number): void {
    client.input.receiveInPlace(length);
    this.#runChunk(client, length);
  }

  /** A group is the chunks of all sockets that were ready together. Prefetches their keys, and merges their pushes. */
  beginGroup(input: Uint8Array, length: number): void {
    const { lookahead, pushes, requests } = this.parts;
    const { memory, ptr } = requests;
    pushes.beginGroup();
    if (memory.wasm.isWorthPrefetching() === 0) return;
    const end = copyBytes(input, 0, length, memory.bytes, ptr);
    let from = ptr;
    do from = lookahead.fill(from, end);
    while (lookahead.count > 0);
  }

  endGroup(): void {
    this.parts.pushes.endGroup();
  }

  #runChunk(client: ClientConnection, length: number): void {
    const { pushes, stats } = this.parts;
    if (client.pushes.length > 0) pushes.flushIfNeeded(); // the group's earlier pushes precede the replies
    stats.totals.reads++;
    stats.totals.inputBytes += length;
    if (!client.input.isSpilled || this.#loadSpilled(client)) this.run(client);
    if (!client.authenticated) client.chargeInput();
  }

  /** Spilled input waits on the JavaScript heap while memory is short. Returns true once it is in the engine, and can run. */
  #loadSpilled(client: ClientConnection): boolean {
    const { errors, frame, memoryCeiling, replies, requests } = this.parts;
    const { decoder, input } = client;
    client.lastActiveAtMs = requests.memory.steadyMs;
    if (input.bufferedBytes < decoder.wanted) {
      if (client.isOverInputLimit) client.closeOverInputLimit();
      return false;
    }
    for (let attempt = 0; !input.load(client.isMaster); attempt++) {
      const hasRoom = frame.run(() => memoryCeiling.makeRoom(client, true, attempt));
      if (client.isFinishing) return false; // notifications of evicted keys can exceed its output limit
      if (hasRoom) continue;
      errors.rejectOversized(client);
      client.sendReplies(replies);
      input.release();
      return false;
    }
    return true;
  }

  /** Runs the complete requests in the client's input, while the client is READY, and sends the replies. */
  run(client: ClientConnection): void {
    const { blocking, frame, generations, lookahead, output, requests, replies } = this.parts;
    const { runner } = this;
    const { timer } = runner;
    const { memory } = requests;
    frame.begin();
    client.lastActiveAtMs = memory.steadyMs;
    timer.restart(client);
    client.isRunning = true;
    generations.beginBatch(client.output);
    const { decoder, input, traffic } = client;
    client.batchStart = decoder.keepFrom;
    memory.u32[DB] = client.database;
    lookahead.clear();
    lookahead.argumentCount = 0;
    const startUs = timer.sinceUs;
    const earlierRequests = traffic.requests;
    while (client.state === READY) {
      if (lookahead.has(decoder, input.end)) this.#runAhead(client, runner, earlierRequests);
      else if (!this.#runDecoded(client, runner, earlierRequests)) break;
      if (blocking.hasReady) this.#serveBlockedClients(client, timer);
      output.ensureCapacity(client);
    }
    lookahead.clear();
    timer.stop(client);
    this.parts.stats.recordBatch(traffic.requests - earlierRequests, timer.sinceUs - startUs);
    client.chunkBytes = nextChunkBytes(input.end - client.batchStart, lookahead.argumentCount + decoder.argc);
    client.sendReplies(replies); // also flushes the log, which the offsets must include
    if (client.transaction === undefined) client.recordLogOffsets(this.parts.logs);
    generations.endBatch();
    client.isRunning = false;
    frame.end();
    if (client.state === READY) input.bufferRemainder();
    else input.release();
    if (client.isFinishing) this.parts.transactions.onClientClosed(client);
    if (client.isOverInputLimit) client.closeOverInputLimit();
    requests.trim();
    memory.ceiling.keepWorkingRoom();
  }

  /** Runs one or more requests of the lookahead. */
  #runAhead(client: ClientConnection, runner: CommandRunner, earlierRequests: number): void {
    const { fastPath, lookahead, processor, shortTransactions } = this.parts;
    const id = lookahead.ids[lookahead.next]!;
    // The slow log needs the previous request, which is still in the argv table.
    if (!runner.timer.canJoin(id, lookahead.sizeOf(lookahead.next))) runner.timer.stop(client);
    if (client.traffic.requests === earlierRequests) client.traffic.batches++;
    if (
      id === shortTransactions.multiId ? shortTransactions.run(client, runner) : fastPath.run(client, runner)
    )
      return;
    const { next } = lookahead;
    client.traffic.requests++;
    lookahead.take(next, client.decoder);
    processor.process(client, runner, id, lookahead.slotOf(next));
  }

  /** Runs a request that is not in the lookahead. Returns false if there is no complete request. */
  #runDecoded(client: ClientConnection, runner: CommandRunner, earlierRequests: number): boolean {
    const { errors, lookahead, processor, requests } = this.parts;
    const { decoder, input, traffic } = client;
    if (runner.timer.isMeasuring && decoder.at < input.end) runner.timer.stop(client);
    const found = decoder.next(requests, input.end);
    if (found === MALFORMED) errors.rejectMalformed(client);
    if (found !== REQUEST) return false;
    if (traffic.requests++ === earlierRequests) traffic.batches++;
    lookahead.argumentCount += decoder.argc;
    processor.process(client, runner);
    return true;
  }

  #serveBlockedClients(client: ClientConnection, timer: CallTimer): void {
    timer.stop(client);
    this.parts.frame.serveBlocked();
    this.parts.tracking.flush();
    timer.restart(client);
  }
}
