// Changes the fields, aliases or synonyms of indexes in a cluster, as a compare-and-set of their definitions.
//
// An arbiter decides between concurrent changes, and the loser starts again from the winner's definitions. Nodes can
// disagree about the arbiter, so two rivals can get the same revision number. Only one of them ever reaches every master
// with slots. Therefore a change builds only on definitions that have reached them all, and its reply waits for the same.
//
// A drop wins over every change: see `supersedes`. A master stores both definitions of an alias's switch in one step.
import { isSameLineage, isSameVersion, revisionNumberOf, supersedes } from "../../../catalog/catalog.ts";
import type { ClusterNode } from "../../../cluster/node.ts";
import { randomHex } from "../../../io/random.ts";
import { ReplyError } from "../../../resp/errors.ts";
import type { Catalog, CatalogEntry, IndexEntry } from "../../../search/catalog.ts";
import { containsChange } from "../../../search/definition/alteration.ts";
import type { IndexDefinition } from "../../../search/definition/model.ts";
import type { Revision } from "../cluster-link.ts";
import type { Operation } from "./operation.ts";
import {
  areAllMasters,
  askArbiter,
  askQuorum,
  hasSlots,
  lookUp,
  type OnQuorum,
  type QuorumParts,
} from "./quorum.ts";

const CONTENDED = new ReplyError("TRYAGAIN other clients keep changing the index");

export class Alteration {
  readonly #unavailable: string;

  constructor(
    private readonly parts: QuorumParts,
    private readonly operation: Operation,
    private readonly revision: Revision,
  ) {
    this.#unavailable = `TRYAGAIN ${revision.command.toUpperCase()} needs all masters with slots`;
  }

  start(): void {
    const { names, changesIn } = this.revision;
    const prepare = (done: OnQuorum): void => lookUp(this.parts, this.operation, "prepare", names, done);
    this.#askAll(prepare, this.#unavailable, (bases, masters, isUnanimous) => {
      const tieBreaker = randomHex(8);
      const entries = changesIn(bases).map((definition) => bases.revised(definition, tieBreaker));
      if (isUnanimous) return this.#replace(bases, entries, masters);
      this.#write(bases.entries(), this.#unavailable, (newest) =>
        newest.entries().some((entry) => supersedes(entry, bases.get(entry.name)))
          ? this.#restart()
          : this.#replace(bases, entries, masters),
      );
    });
  }

  #replace(bases: Catalog, entries: readonly IndexEntry[], masters: readonly ClusterNode[]): void {
    const unconfirmed = `${this.#unavailable}, and the change may still take effect`;
    const request = { type: "replace", entries: [...bases.entries(), ...entries] } as const;
    askArbiter(this.parts, this.operation, masters, request, (stored) => {
      if (stored === undefined) throw new ReplyError(unconfirmed);
      if (!isSameVersion(stored.version, entries.at(-1)!.version)) return this.#restart();
      this.#write(entries, unconfirmed, (winners) =>
        entries.every((entry) =>
          isApplied(entry, bases.get(entry.name)!.definition!, winners.get(entry.name)),
        )
          ? this.operation.end((reply) => reply.ok())
          : this.#restart(),
      );
    });
  }

  #write(entries: readonly CatalogEntry[], error: string, done: OnQuorum): void {
    const request = { type: "write", entries } as const;
    this.#askAll((onQuorum) => askQuorum(this.parts, this.operation, request, onQuorum), error, done);
  }

  #restart(): void {
    this.#retry(CONTENDED, () => this.start());
  }

  /** Repeats `ask` until all masters with slots have responded. `done` receives only those. */
  #askAll(ask: (done: OnQuorum) => void, error: string, done: OnQuorum): void {
    ask((newest, responders, isUnanimous) => {
      if (areAllMasters(this.parts, responders)) done(newest, responders.filter(hasSlots), isUnanimous);
      else this.#retry(new ReplyError(error), () => this.#askAll(ask, error, done));
    });
  }

  #retry(errorIfLate: ReplyError, attempt: () => void): void {
    if (!this.operation.retries.schedule(attempt)) throw errorIfLate;
  }
}

/** Returns false if a rival change, which has the same revision number, or a change on top of a rival has replaced the entry. */
function isApplied(
  { version, definition }: IndexEntry,
  base: IndexDefinition,
  stored: CatalogEntry | undefined,
): boolean {
  // A concurrent drop counts as later than the change, because an alias has already left its former index.
  if (stored?.definition === undefined || !isSameLineage(stored.version, version)) return true;
  const isLater = revisionNumberOf(stored.version) > revisionNumberOf(version);
  return (
    isSameVersion(stored.version, version) || (isLater && containsChange(stored.definition, base, definition))
  );
}
