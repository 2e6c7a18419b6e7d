// Named, versioned entries that all nodes of a cluster share. One catalog has the index definitions, and another has
// the users and settings.

/** Identifies one change. Of two entries with one name, the one with the greater version wins in a cluster. */
export interface Version {
  /** Unix time in milliseconds, raised if necessary to exceed the version that the entry replaces. */
  readonly counter: number;
  /** Random text that breaks ties. A revision appends to it: see `revisionOf`. */
  readonly origin: string;
}

export interface Entry<Definition = unknown> {
  readonly name: string;
  readonly version: Version;
  /** Undefined for a tombstone, which records that this version and all earlier ones were dropped. */
  readonly definition: Definition | undefined;
}

/**
 * `local`: a command or a peer changed the entry on this node, so the change must be logged. `replayed`: the change
 * comes from a file or from the master's stream, or follows from a command that is itself logged.
 */
export type ChangeSource = "local" | "replayed";

/** `entry` is undefined if the catalog has forgotten the name. */
type Listener<Definition> = (
  name: string,
  entry: Entry<Definition> | undefined,
  source: ChangeSource,
  previous: Entry<Definition> | undefined,
) => void;

export const isSameVersion = (a: Version, b: Version): boolean =>
  a.counter === b.counter && a.origin === b.origin;

const REVISION_MARK = "+";
const REVISION_DIGITS = 4;
/** Revisions are compared as text, so this number follows 9999. */
const FIRST_LONG_REVISION = 9999e10;

/** Returns the version of a change to an existing definition. It is greater, but stays below any later creation. */
export function revisionOf({ counter, origin }: Version, tieBreaker: string): Version {
  const number = revisionNumberOf({ counter, origin }) + 1;
  const next = String(number === 10 ** REVISION_DIGITS ? FIRST_LONG_REVISION : number);
  const parts = [origin.split(REVISION_MARK)[0], next.padStart(REVISION_DIGITS, "0"), tieBreaker];
  return { counter, origin: parts.join(REVISION_MARK) };
}

/** 0 for the version of a creation. */
export const revisionNumberOf = ({ origin }: Version): number => Number(origin.split(REVISION_MARK)[1] ?? 0);

/** Undefined for the version of a creation. */
export const tieBreakerOf = ({ origin }: Version): string | undefined => origin.split(REVISION_MARK)[2];

/** True if both versions stem from one creation. */
export const isSameLineage = (a: Version, b: Version): boolean =>
  a.counter === b.counter && a.origin.split(REVISION_MARK)[0] === b.origin.split(REVISION_MARK)[0];

/** Returns true if `entry` replaces `known`. A tombstone replaces every revision of the definition that it dropped. */
export function supersedes(entry: Entry, known: Entry | undefined): boolean {
  if (known === undefined) return true;
  const [a, b] = [entry.version, known.version];
  const isTombstone = entry.definition === undefined;
  if (isTombstone !== (known.definition === undefined) && isSameLineage(a, b)) return isTombstone;
  return a.counter === b.counter ? a.origin > b.origin : a.counter > b.counter;
}

export class VersionedCatalog<Definition> {
  readonly #entries = new Map<string, Entry<Definition>>();
  readonly #listeners: Listener<Definition>[] = [];

  onChange(listener: Listener<Definition>): void {
    this.#listeners.push(listener);
  }

  get(name: string): Entry<Definition> | undefined {
    return this.#entries.get(name);
  }

  /** Includes the tombstones. The entry that changed last comes last. */
  entries(): Entry<Definition>[] {
    return [...this.#entries.values()];
  }

  definitions(): Definition[] {
    return this.entries().flatMap(({ definition }) => (definition === undefined ? [] : [definition]));
  }

  /** Returns the version for a new definition of `name`. */
  nextVersion(name: string, nowMs: number, origin: string): Version {
    return { counter: Math.max(nowMs, (this.get(name)?.version.counter ?? 0) + 1), origin };
  }

  /** Stores an entry, whatever its version. */
  put(entry: Entry<Definition>, source: ChangeSource): void {
    const known = this.get(entry.name);
    if (!supersedes(entry, known) && !supersedes(known!, entry)) return;
    this.#entries.delete(entry.name);
    this.#entries.set(entry.name, entry);
    for (const listener of this.#listeners) listener(entry.name, entry, source, known);
  }

  /** Removes an entry without a tombstone. */
  forget(name: string, source: ChangeSource): void {
    const known = this.get(name);
    if (!this.#entries.delete(name)) return;
    for (const listener of this.#listeners) listener(name, undefined, source, known);
  }

  /** Makes the catalog contain exactly `entries`. */
  replace(entries: readonly Entry<Definition>[], source: ChangeSource): void {
    const kept = new Set(entries.map(({ name }) => name));
    for (const { name } of this.entries()) if (!kept.has(name)) this.forget(name, source);
    for (const entry of entries) this.put(entry, source);
  }
}
