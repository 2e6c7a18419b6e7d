// Changes the fields, aliases or synonyms of indexes in a cluster, as a compare-and-set of their definitions.
//
// An arbiter decides between concurrent changes, and the loser starts again from the winner's definitions. The reply
// waits until every master with slots has the change, so it also detects a rival that had another arbiter. A drop
// wins over every change: see `supersedes`. A master stores both definitions of an alias's switch in one step.
import { isSameLineage, isSameVersion, revisionNumberOf } from "../../../catalog/catalog.ts";
import { randomHex } from "../../../io/random.ts";
import { ReplyError } from "../../../resp/errors.ts";
import type { CatalogEntry, IndexEntry } from "../../../search/catalog.ts";
import { extendsDefinition } from "../../../search/definition/alteration.ts";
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
  constructor(
    private readonly parts: QuorumParts,
    private readonly operation: Operation,
    private readonly revision: Revision,
  ) {}

  start(): void {
    const { parts, operation } = this;
    const { command, names, changesIn } = this.revision;
    const unavailable = `TRYAGAIN ${command.toUpperCase()} needs all masters with slots`;
    const unconfirmed = `${unavailable}, and the change may still take effect`;
    const type = command === "ft.alter" ? "prepareExtended" : "prepareRelease5";
    const prepare = (done: OnQuorum): void => lookUp(parts, operation, type, names, done);
    this.#askAll(prepare, unavailable, (bases, masters) => {
      const tieBreaker = randomHex(8);
      const entries = changesIn(bases).map((definition) => bases.revised(definition, tieBreaker));
      const restart = (): void => this.#retry(CONTENDED, () => this.start());
      const request = { type: "replace", entries: [...bases.entries(), ...entries] } as const;
      askArbiter(parts, operation, masters, request, (stored) => {
        if (stored === undefined) throw new ReplyError(unconfirmed);
        if (!isSameVersion(stored.version, entries.at(-1)!.version)) return restart();
        const write = (done: OnQuorum): void => askQuorum(parts, operation, { type: "write", entries }, done);
        this.#askAll(write, unconfirmed, (winners) =>
          entries.every((entry) => isApplied(entry, winners.get(entry.name)))
            ? operation.end((reply) => reply.ok())
            : restart(),
        );
      });
    });
  }

  /** Repeats `ask` until all masters with slots have responded. `done` receives only those. */
  #askAll(ask: (done: OnQuorum) => void, error: string, done: OnQuorum): void {
    ask((newest, responders) => {
      if (areAllMasters(this.parts, responders)) done(newest, responders.filter(hasSlots));
      else this.#retry(new ReplyError(error), () => this.#askAll(ask, error, done));
    });
  }

  #retry(errorIfLate: ReplyError, attempt: () => void): void {
    if (!this.operation.retries.schedule(attempt)) throw errorIfLate;
  }
}

/** Returns false if a rival change has replaced the entry. A rival has the same revision number. */
function isApplied({ version, definition }: IndexEntry, stored: CatalogEntry | undefined): boolean {
  // A concurrent drop counts as later than the change, because an alias has already left its former index.
  if (stored?.definition === undefined || !isSameLineage(stored.version, version)) return true;
  const isLater = revisionNumberOf(stored.version) > revisionNumberOf(version);
  return (
    isSameVersion(stored.version, version) || (isLater && extendsDefinition(stored.definition, definition))
  );
}
