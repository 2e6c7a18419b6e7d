// Runs a transaction that is in the lookahead from MULTI to EXEC, if the fast path admits all of its requests. Nothing
// can happen between those requests, so they need no queue: EXEC runs them where they are.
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
  /** The requests between MULTI and EXEC: the index of the first one in the lookahead, and their number. */
  #first = 0;
  count = 0;
  /** Has the position of the running request. The client's decoder stays at EXEC. */
  readonly #source = new Decoder();

  constructor(private readonly parts: ShortTransactionParts) {
    const { table, transactions } = parts;
    this.multiId = table.rows.findIndex(
      ({ command }) => command.duringMulti === "refused" && command.arity === 1,
    );
    this.#execId = table.rows.findIndex(({ id }) => transactions.isExec(id));
  }

  /** The lookahead's next request must be MULTI. Returns false if the request processor must take it. */
  run(client: ClientConnection, runner: CommandRunner): boolean {
    const { exec, fastPath, lookahead, reply, transactions } = this.parts;
    if (!fastPath.isOpen(client, runner)) return false;
    const execAt = this.#findExec(client);
    const multiAt = lookahead.next;
    if (execAt < 0 || !this.#isAdmitted(client, runner, multiAt, execAt)) return false;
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

  runAll(client: ClientConnection, runner: CommandRunner): void {
    const { fastPath, lookahead, output, replies } = this.parts;
    const end = this.#first + this.count;
    for (lookahead.next = this.#first; lookahead.next < end;) {
      if (!client.isFinishing) output.ensureCapacity(client);
      const replyAt = replies.length;
      fastPath.runAdmitted(client, runner, this.#source, fastPath.endOfMeasurement(runner, end));
      if (client.isMaster) replies.truncate(Math.min(replyAt, replies.length));
    }
  }

  /** Returns the index of EXEC, or -1 if the fast path cannot serve a command before it. If the lookahead ends first, it is filled again from MULTI on. */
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

  #isAdmitted(client: ClientConnection, runner: CommandRunner, multiAt: number, execAt: number): boolean {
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
