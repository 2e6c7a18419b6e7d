// Asks the masters one question, in rounds, until their answers cover every slot once (search/cluster/coverage.ts).
import { supersedes } from "../../../catalog/catalog.ts";
import { newestOf } from "../../../catalog/reconciliation.ts";
import { type ClusterNode, isMaster } from "../../../cluster/node.ts";
import { type Answer, Coverage, type Outcome } from "../../../cluster/shard-queries/coverage.ts";
import { activeMasters } from "../../../cluster/shard-queries/shard-slots.ts";
import type { ClusterState } from "../../../cluster/state.ts";
import { monotonicMs } from "../../../io/clock.ts";
import { ReplyError } from "../../../resp/errors.ts";
import type { Catalog, CatalogEntry } from "../../../search/catalog.ts";
import { entriesOf, type Question, type Response } from "../../../search/cluster/messages.ts";
import type { Codec } from "../../../search/cluster/words.ts";
import { labelOf } from "../../peers/peers.ts";
import { holdsNothing, outcomeOfAnswer } from "../../peers/slot-report.ts";
import type { Operation } from "./operation.ts";
import { type SearchPeers, throwIfFinal } from "./peers.ts";

export interface Inquiry<Value> {
  readonly entry: CatalogEntry;
  readonly question: Omit<Question, "name" | "version">;
  readonly codec: Codec<Value>;
  /** The time that a master may take to respond. */
  readonly timeoutMs: number;
  done(answers: readonly Answer<Value>[]): void;
  /** Called instead of `done` if a master has a newer definition, or a tombstone. */
  superseded(entry: CatalogEntry): void;
}

interface GatheringParts {
  readonly catalog: Catalog;
  readonly peers: SearchPeers;
  readonly state: Readonly<ClusterState>;
}

export class Gathering<Value> {
  #coverage = new Coverage<Value>();
  #wasMaster: boolean;

  constructor(
    private readonly parts: GatheringParts,
    private readonly operation: Operation,
    private readonly inquiry: Inquiry<Value>,
  ) {
    this.#wasMaster = isMaster(parts.state.myself);
  }

  beginRound(): void {
    const { peers, state } = this.parts;
    const { entry, question, timeoutMs } = this.inquiry;
    const nodes = activeMasters(state);
    const masters = nodes.map((node) => ({ id: node.id, label: labelOf(node), slots: node.slots.slice() }));
    const slots = this.#coverage.beginRound(masters, monotonicMs());
    const common = { type: "query", ...question, name: entry.name, version: entry.version } as const;
    peers.askAll(
      nodes,
      (index) => ({ ...common, slots: slots[index]! }),
      timeoutMs,
      (responses, receivedAtMs) =>
        this.operation.continue(() => this.#endRound(nodes, responses, receivedAtMs)),
    );
  }

  #endRound(
    nodes: readonly ClusterNode[],
    responses: readonly Response[],
    receivedAtMs: readonly number[],
  ): void {
    const { entry, question } = this.inquiry;
    const { retries } = this.operation;
    const newest = newestOf(responses.flatMap(entriesOf).filter(({ name }) => name === entry.name));
    if (newest !== undefined && supersedes(newest, entry)) return this.inquiry.superseded(newest);

    const coverage = this.#coverage;
    const answerCount = coverage.answers.length;
    coverage.endRound(nodes.map((node, i) => this.#outcomeOf(node, responses[i]!, receivedAtMs[i]!)));
    // A former master's own answer may contain writes that are lost, and the reply barrier no longer waits for them.
    const isDemoted = this.#wasMaster && !isMaster(this.parts.state.myself);
    this.#wasMaster = isMaster(this.parts.state.myself);
    if (isDemoted) this.#coverage = new Coverage();
    else if (coverage.isComplete) return this.inquiry.done(coverage.answers);
    if (question.operation === "delete" && coverage.answers.length > answerCount) retries.renew();

    const outdated = nodes.filter((_, i) => responses[i]!.type === "entries");
    if (!retries.schedule(() => this.#update(outdated)))
      throw new ReplyError(
        `TRYAGAIN not every slot could be covered within ${retries.windowMs} ms: ${coverage.explain()}`,
      );
  }

  /** Sends the definition to the masters that lack it, and begins the next round. */
  #update(outdated: readonly ClusterNode[]): void {
    if (outdated.length === 0) return this.beginRound();
    const { entry, timeoutMs } = this.inquiry;
    // If this node fails now, one half of a switch would leave an alias on two indexes, or on none.
    const request = { type: "write", entries: [entry, ...this.parts.catalog.revisedWith(entry)] } as const;
    const next = (responses: readonly Response[]): void => {
      for (const [i, node] of outdated.entries()) throwIfFinal(node, responses[i]!);
      this.beginRound();
    };
    this.parts.peers.askAll(
      outdated,
      () => request,
      timeoutMs,
      (all) => this.operation.continue(() => next(all)),
    );
  }

  #outcomeOf(node: ClusterNode, response: Response, receivedAtMs: number): Outcome<Value> {
    throwIfFinal(node, response);
    switch (response.type) {
      case "answer":
        return outcomeOfAnswer(response, receivedAtMs, this.inquiry.codec.read);
      case "refused": // by a master without slots, which may be of another kind or not set up yet
        return holdsNothing();
      case "unreachable": // a master without slots matters only if it imports a slot whose source has failed over
        return node.slotCount === 0 && this.operation.retries.isExpired
          ? holdsNothing()
          : { report: undefined, cause: response.text };
      case "chunk":
      case "entries":
      case "equal":
        return { report: undefined, cause: "lacks the definition of the index" };
      default:
        return { report: undefined, cause: response.text };
    }
  }
}
