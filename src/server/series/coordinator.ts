// Asks the masters for their matching series, in rounds, until the answers cover every slot once
// (search/cluster/coverage.ts).
import type { ClusterNode } from "../../cluster/node.ts";
import { isMaster } from "../../cluster/node.ts";
import { Coverage, type Outcome } from "../../cluster/shard-queries/coverage.ts";
import { activeMasters } from "../../cluster/shard-queries/shard-slots.ts";
import { MALFORMED } from "../../cluster/shard-queries/word-reader.ts";
import type { ClusterState } from "../../cluster/state.ts";
import type { Match } from "../../commands/series/matches.ts";
import { monotonicMs } from "../../io/clock.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { Response } from "../../search/cluster/messages.ts";
import { labelOf, type Peers } from "../peers/peers.ts";
import { Retries } from "../peers/retries.ts";
import { holdsNothing, outcomeOfAnswer } from "../peers/slot-report.ts";
import { throwIfFinal } from "../search/cluster/peers.ts";
import { readMatches, type SeriesRequest } from "./messages.ts";

/** The time that a master may take to respond. It suffices for a billion samples. */
const TIMEOUT_MS = 30_000;

interface CoordinatorParts {
  readonly peers: Peers<SeriesRequest, Response>;
  readonly state: Readonly<ClusterState>;
}

export class Collection {
  readonly #retries = new Retries();
  #coverage = new Coverage<Match[]>();

  /**
   * @param width the number of values in a row
   * @param onEnd called once, unless the collection is stopped, and not before `beginRound` returns
   */
  constructor(
    private readonly parts: CoordinatorParts,
    private readonly request: Omit<SeriesRequest, "slots">,
    private readonly width: number,
    private readonly onEnd: (result: Match[] | ReplyError) => void,
  ) {}

  stop(): void {
    this.#retries.stop();
  }

  beginRound(): void {
    const { peers, state } = this.parts;
    const nodes = activeMasters(state);
    const masters = nodes.map((node) => ({ id: node.id, label: labelOf(node), slots: node.slots.slice() }));
    const slots = this.#coverage.beginRound(masters, monotonicMs());
    const requestFor = (index: number): SeriesRequest => ({ ...this.request, slots: slots[index]! });
    peers.askAll(nodes, requestFor, TIMEOUT_MS, (responses, receivedAtMs) => {
      if (this.#retries.isStopped) return;
      try {
        this.#coverage.endRound(
          nodes.map((node, i) => this.#outcomeOf(node, responses[i]!, receivedAtMs[i]!)),
        );
      } catch (error) {
        if (error instanceof ReplyError) return this.#end(error);
        throw error;
      }
      this.#endRound();
    });
  }

  #endRound(): void {
    const { myself } = this.parts.state;
    const coverage = this.#coverage;
    // A former master's own answer may contain writes that are lost, and the reply barrier no longer waits for them.
    if (!isMaster(myself) && coverage.answers.some(({ from }) => from === myself.id))
      this.#coverage = new Coverage();
    else if (coverage.isComplete) return this.#end(coverage.answers.flatMap(({ value }) => value));
    if (this.#retries.schedule(() => this.beginRound())) return;
    const { windowMs } = this.#retries;
    this.#end(
      new ReplyError(`TRYAGAIN not every slot could be covered within ${windowMs} ms: ${coverage.explain()}`),
    );
  }

  #outcomeOf(node: ClusterNode, response: Response, receivedAtMs: number): Outcome<Match[]> {
    throwIfFinal(node, response);
    if (response.type === "answer")
      return outcomeOfAnswer(response, receivedAtMs, (words) => readMatches(words, this.width));
    if (!("text" in response)) throw MALFORMED;
    // A master without slots matters only if it imports a slot whose source has failed over.
    const isAbsent = response.type === "unreachable" && node.slotCount === 0 && this.#retries.isExpired;
    return response.type === "refused" || isAbsent
      ? holdsNothing()
      : { report: undefined, cause: response.text };
  }

  #end(result: Match[] | ReplyError): void {
    this.stop();
    this.onEnd(result);
  }
}
