// Tracks which lines of a node's files are newer than the cluster's entries. A line becomes newer when it differs from
// the version of the file that the operator started from. It stays newer until the node adopts an entry for its name.
import { digestsOf, type Lines, type Reading } from "./lines.ts";

type Digests = readonly (readonly [name: string, digest: string])[];

/** Release 0.3.0 reads and writes only the first four fields. */
export interface StoredEdits {
  readonly original: Digests;
  readonly edited: readonly string[];
  readonly seen: Digests;
  readonly saved: readonly string[];
  readonly stamps?: readonly [deployed: number, current: number];
  readonly main?: string;
  readonly included?: Digests;
  readonly shadowed?: readonly string[];
}

interface FileVersion {
  readonly lines: Map<string, string>;
  /** The names whose line, or whose lack of a line, is newer than the cluster's entry. */
  readonly newer: Set<string>;
  readonly stamp: number;
}

/** Release 0.3.0 stores a digest of the whole file under this name. */
const WHOLE_FILE = " ";

const versionOf = (lines: Digests, newer: Iterable<string>, stamp: number): FileVersion => ({
  lines: new Map(lines.filter(([name]) => name !== WHOLE_FILE)),
  newer: new Set(newer),
  stamp,
});

function changedNames(before: ReadonlyMap<string, string>, after: Lines): Set<string> {
  const names = [...before.keys(), ...after.keys()];
  return new Set(names.filter((name) => !after.get(name)?.includes(before.get(name) ?? "")));
}

export class Edits {
  /** The last version that the operator supplied. A deployment puts a variant of it in place of a saved file. */
  #deployed: FileVersion;
  /** The version that the node last read or saved. */
  #current: FileVersion;
  #main: string | undefined;
  #included: Map<string, string> | undefined;
  /** The names that were edited in an included file, behind an older line that CONFIG REWRITE has saved. */
  readonly shadowed: Set<string>;
  /** The edited names that wait for a restart or for ACL LOAD. */
  readonly unloaded = new Set<string>();

  /** @param first the files at the node's start */
  constructor(first: Reading, stored?: StoredEdits) {
    const lines = digestsOf(first.lines);
    const { original = lines, seen = lines, edited = [], saved = [], stamps, included } = stored ?? {};
    // Without stamps, two differing versions mean that the node has saved the file.
    const [deployed, current] =
      stamps ?? (String(original) === String(seen) ? [first.stamp, first.stamp] : [0, 1]);
    this.#deployed = versionOf(original, edited, deployed);
    this.#current = versionOf(seen, stamps === undefined ? [...edited, ...saved] : saved, current);
    this.#included = included && new Map(included);
    this.shadowed = new Set(stored?.shadowed);
    this.#main = stored?.main;
    if (included === undefined) this.read(first);
  }

  toJSON(): StoredEdits {
    return {
      original: [...this.#deployed.lines],
      edited: [...this.#deployed.newer],
      seen: [...this.#current.lines],
      saved: [...this.newer],
      stamps: [this.#deployed.stamp, this.#current.stamp],
      main: this.#main!,
      included: [...this.#included!],
      shadowed: [...this.shadowed],
    };
  }

  get newer(): ReadonlySet<string> {
    return this.#current.newer;
  }

  /** Empty if the files have no such line. */
  digestOf(name: string): string {
    return (this.shadowed.has(name) ? this.#included! : this.#current.lines).get(name) ?? "";
  }

  /** Returns the names for which the loaded lines apply. A host's copy of the files can lack the latest edits. */
  load(loaded: Reading): string[] {
    const inAll = changedNames(this.#current.lines, loaded.lines);
    const inIncluded = changedNames(this.#included!, loaded.included);
    this.unloaded.clear();
    for (const name of this.newer)
      if ((this.shadowed.has(name) ? inIncluded : inAll).has(name)) this.unloaded.add(name);
    return [...this.newer].filter((name) => !this.unloaded.has(name));
  }

  /** Records the edits since the last call. */
  read(file: Reading): void {
    const changed = changedNames(this.#current.lines, file.lines);
    const isUntouched = changed.size === 0 && file.stamp === this.#current.stamp;
    const isDeployment = !file.isHosted && !isUntouched && !this.#stemsFromSave(file);
    if (isDeployment) this.shadowed.clear();
    else this.#readIncluded(file);
    const sinceDeployed = changedNames(this.#deployed.lines, file.lines);
    const { newer } = this.#current;
    for (const name of isDeployment ? [...changed, ...sinceDeployed] : changed) {
      // A host removes a saved line to uncover the operator's line, whose edits #readIncluded has recorded.
      const isUncovered =
        file.isHosted &&
        this.#included !== undefined &&
        file.lines.get(name)?.[0] === file.included.get(name)?.[0];
      const isDeployedLine = isUncovered || (isDeployment && !sinceDeployed.has(name));
      for (const names of [newer, this.unloaded])
        if (isDeployedLine && !this.#deployed.newer.has(name)) names.delete(name);
        else names.add(name);
      if (file.main !== this.#main) this.shadowed.delete(name);
    }
    this.#main = file.main;
    this.#current = versionOf(digestsOf(file.lines), newer, file.stamp);
    if (isDeployment) this.#deployed = versionOf(digestsOf(file.lines), newer, file.stamp);
    this.#included = new Map(digestsOf(file.included));
  }

  /** True if the operator has edited a file that a node had saved. */
  #stemsFromSave({ lines, stamp, isAclFile }: Reading): boolean {
    if (stamp >= this.#current.stamp && stamp > this.#deployed.stamp) return true;
    // An edit can remove the stamp of an ACL file, so the file stems from the version with more identical lines.
    const countShared = (version: FileVersion): number =>
      digestsOf(lines).filter(([name, digest]) => version.lines.get(name) === digest).length;
    return isAclFile && countShared(this.#current) > countShared(this.#deployed);
  }

  /** No node writes to an included file, so a change there also belongs to the deployed version. */
  #readIncluded({ included, isHosted }: Reading): void {
    const { lines, newer, stamp } = this.#deployed;
    if (this.#included === undefined || (!isHosted && stamp === this.#current.stamp)) return;
    for (const name of changedNames(this.#included, included)) {
      if (!isHosted && lines.get(name) !== this.#included.get(name)) continue; // the operator's main file overrides it
      if (included.has(name)) lines.set(name, included.get(name)![0]!);
      else lines.delete(name);
      for (const names of [newer, this.#current.newer, this.shadowed, this.unloaded]) names.add(name);
    }
  }

  /** @param names the names whose running values the node has written. These include changes made on this node alone. */
  save(file: Reading, names: readonly string[]): void {
    this.#current = versionOf(digestsOf(file.lines), [...this.newer, ...names], file.stamp);
    this.#main = file.main;
    this.shadowed.clear();
    this.unloaded.clear();
  }

  /** Marks lines as older than an entry. `kept` has the digests of the lines that are newer even than that entry. */
  supersede(isCovered: (name: string) => boolean, kept: Digests = []): void {
    for (const names of [this.#deployed.newer, this.#current.newer, this.shadowed, this.unloaded])
      for (const name of names) if (isCovered(name)) names.delete(name);
    for (const { lines, newer } of [this.#deployed, this.#current])
      for (const [name, digest] of kept) if ((lines.get(name) ?? "") === digest) newer.add(name);
  }
}
