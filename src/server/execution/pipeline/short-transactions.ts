// Runs a short transaction without queueing its commands. A transaction is short if the lookahead (the requests that
// are already decoded) contains all of it, from MULTI to EXEC, and the fast path admits each of its commands. No other
// client can run between those requests, so EXEC runs them directly from the input buffer.
import { AHEAD_ARGC } from "../../../../assembly/abi.ts";
import { Decoder } from "../../../resp/decoder.ts";
import type { ClientConnection } from "../../connections/client.ts";
import type { CommandRunner } from "../command-runner.ts";
import type { Exec, UnqueuedRequests } from "../exec.ts";
import type { Parts } from "../parts.ts";
import { QUEUED } from "../request-processor.ts";
import type { Router } from "../router.ts";
import type { NodeTransactions } from "../transactions.ts";
import type { FastPath } from "./fast-path.ts";
import { type Lookahead, wordOf } from "./lookahead.ts";

interface ShortTransactionParts extends Parts<"memory" | "output" | "replies" | "reply" | "table"> {
  readonly exec: Exec;
  readonly fastPath: FastPath;
  readonly lookahead: Lookahead;
  readonly router: Router;
  readonly transactions: NodeTransactions;
}

export class ShortTransactions implements UnqueuedRequests {
  readonly multiId: number;
  readonly #execId: number;
  /** The lookahead index of the first request after MULTI. */
  #first = 0;
  /** The number of requests between MULTI and EXEC. */
  count = 0;
  /** Points to the command that EXEC is running. The client's own decoder must keep pointing to EXEC. */
  readonly #commandDecoder = new Decoder();

  constructor(private readonly parts: ShortTransactionParts) {
    this.multiId = parts.table.idOf("multi");
    this.#execId = parts.table.idOf("exec");
  }

  /**
   * Runs the transaction that starts at the lookahead's next request, which must be MULTI. Returns false if the
   * transaction is not short. The request processor must then run MULTI and queue the commands.
   */
  run(client: ClientConnection, runner: CommandRunner): boolean {
    const { exec, fastPath, lookahead, reply, transactions } = this.parts;
    if (!fastPath.isOpen(client, runner)) return false;
    const execAt = this.#findExec(client);
    const multiAt = lookahead.next;
    if (execAt < 0 || !this.#admitAll(client, runner, multiAt, execAt)) return false;
    this.#first = multiAt + 1;
    this.count = execAt - this.#first;
    client.traffic.requests += this.count + 2;
    client.traffic.commands++;
    client.lastCommand = this.#execId;
    runner.timer.join(this.multiId, 0);
    transactions.begin(client);
    client.transaction!.streamBytes = lookahead.bounds[execAt]! - lookahead.bounds[multiAt]!;
    if (!client.isMaster) {
      reply.ok();
      for (let i = 0; i < this.count; i++) reply.raw(QUEUED);
    }
    lookahead.take(execAt, client.decoder);
    runner.prepareRequest(client, 1, this.#execId);
    exec.run(runner, client, client.transaction!, this.#execId, this);
    lookahead.next = execAt + 1;
    return true;
  }

  /** Called by EXEC to run the commands of the transaction. */
  runAll(client: ClientConnection, runner: CommandRunner): void {
    const { fastPath, lookahead, output, replies } = this.parts;
    const end = this.#first + this.count;
    for (lookahead.next = this.#first; lookahead.next < end;) {
      if (!client.isFinishing) output.ensureCapacity(client);
      const replyAt = replies.length;
      fastPath.runAdmitted(client, runner, this.#commandDecoder, fastPath.endOfMeasurement(runner, end));
      if (client.isMaster) replies.truncate(Math.min(replyAt, replies.length));
    }
  }

  /**
   * Returns the lookahead index of EXEC. Returns -1 if EXEC is not found, or if the fast path cannot serve a command
   * before EXEC. If the lookahead ends before EXEC, this refills the lookahead, starting at MULTI.
   */
  #findExec({ input }: ClientConnection): number {
    const { fastPath, lookahead } = this.parts;
    for (;;) {
      const { bounds, count, ids, next } = lookahead;
      let i = next + 1;
      while (i < count && fastPath.mayServe(ids[i]!)) i++;
      if (i < count) return ids[i] === this.#execId ? i : -1;
      if (next === 0 || bounds[count] === input.end) return -1;
      lookahead.fill(bounds[next]!, input.end);
    }
  }

  /** Admits the transaction's requests to the fast path. Returns false if any of them needs the request processor. */
  #admitAll(client: ClientConnection, runner: CommandRunner, multiAt: number, execAt: number): boolean {
    const { fastPath, lookahead, memory, router } = this.parts;
    if (memory.u32[wordOf(multiAt, AHEAD_ARGC)] !== 1 || memory.u32[wordOf(execAt, AHEAD_ARGC)] !== 1)
      return false;
    if (!fastPath.admitsKeyless(client, this.multiId) || !fastPath.admitsKeyless(client, this.#execId))
      return false;
    if (router.bindsKeys && !client.isMaster && client.database === 0)
      for (let i = multiAt + 2; i < execAt; i++)
        if (lookahead.slotOf(i) !== lookahead.slotOf(i - 1)) return false;
    return fastPath.admit(client, runner, multiAt + 1, execAt) === execAt;
  }
}
