// Runs FT.ALTER in a cluster, as a compare-and-set of the definition.
//
// An arbiter decides between concurrent changes, and the loser starts again from the winner's definition. The reply
// waits until every master with slots has the new fields, so it also detects a rival that had another arbiter. A drop
// wins over every change: see `supersedes`.
import { isSameLineage, isSameVersion, revisionOf } from "../../../catalog/catalog.ts";
import type { ClusterNode } from "../../../cluster/node.ts";
import { randomHex } from "../../../io/random.ts";
import { ReplyError } from "../../../resp/errors.ts";
import type { CatalogEntry } from "../../../search/catalog.ts";
import type { Request } from "../../../search/cluster/messages.ts";
import { countShardsWithSlots } from "../../../search/cluster/shard-slots.ts";
import { extendsDefinition } from "../../../search/definition/alteration.ts";
import type { IndexDefinition } from "../../../search/definition/model.ts";
import { noSuchIndex } from "../../../search/results/errors.ts";
import type { Operation } from "./operation.ts";
import { askArbiter, askQuorum, hasSlots, type QuorumParts } from "./quorum.ts";

const NEEDS_ALL_MASTERS = "TRYAGAIN FT.ALTER needs all masters with slots";
const UNAVAILABLE = new ReplyError(NEEDS_ALL_MASTERS);
const UNCONFIRMED = new ReplyError(`${NEEDS_ALL_MASTERS}, and the change may still take effect`);
const CONTENDED = new ReplyError("TRYAGAIN other clients keep changing the index");

export class Alteration {
  /** @param parse returns the definition with the new fields, or throws a ReplyError */
  constructor(
    private readonly parts: QuorumParts,
    private readonly operation: Operation,
    private readonly name: string,
    private readonly parse: (definition: IndexDefinition) => IndexDefinition,
  ) {}

  start(): void {
    const { parts, operation, name } = this;
    this.#askAll({ type: "prepareExtended", name }, UNAVAILABLE, (base, masters) => {
      if (base?.definition === undefined) throw noSuchIndex(name);
      const definition = this.parse(base.definition);
      const entry = { name, version: revisionOf(base.version, randomHex(8)), definition };
      const isApplied = (stored: CatalogEntry | undefined): boolean =>
        stored?.definition !== undefined &&
        isSameLineage(stored.version, entry.version) &&
        extendsDefinition(stored.definition, definition);
      const restart = (): void => this.#retry(CONTENDED, () => this.start());
      askArbiter(parts, operation, masters, { type: "replace", entries: [base, entry] }, (stored) => {
        if (stored === undefined) throw UNCONFIRMED;
        if (!isSameVersion(stored.version, entry.version)) return restart();
        this.#askAll({ type: "write", entries: [entry] }, UNCONFIRMED, (winner) =>
          isApplied(winner) ? operation.end((reply) => reply.ok()) : restart(),
        );
      });
    });
  }

  /** @param done receives the newest entry, and the masters with slots */
  #askAll(
    request: Request,
    error: ReplyError,
    done: (newest: CatalogEntry | undefined, masters: readonly ClusterNode[]) => void,
  ): void {
    askQuorum(this.parts, this.operation, request, (newest, responders) => {
      const masters = responders.filter(hasSlots);
      if (masters.length >= Math.max(1, countShardsWithSlots(this.parts.state))) done(newest, masters);
      else this.#retry(error, () => this.#askAll(request, error, done));
    });
  }

  #retry(errorIfLate: ReplyError, attempt: () => void): void {
    if (!this.operation.retries.schedule(attempt)) throw errorIfLate;
  }
}
