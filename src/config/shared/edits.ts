// The operator's latest change of a value wins, whether by a command or in a file. So a line of a node's files is newer
// than the cluster's entry from its edit (`read`) or its save (`save`) until the next command for its name (`supersede`).
//
// A line that the operator did not change is no edit. Nodes write to the files too, so `read` compares the files with the
// version that the operator started from: the previous deployment, or the file that the node has saved.
import { changedNames, type Digests, digestsOf, hasLine, type Reading, writtenDigest } from "./lines.ts";

/** Release 0.3.0 reads and writes only the first four fields. */
export interface StoredEdits {
  readonly original: Digests;
  readonly edited: readonly string[];
  readonly seen: Digests;
  readonly saved: readonly string[];
  readonly stamps?: readonly [deployed: number, current: number];
  readonly mainLines?: Digests;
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

/** The edits of either the directives or the users of a node. */
export class Edits {
  /** The operator's own copy of the files, without the node's saves. */
  #deployed: FileVersion;
  /** The files as the node last read or saved them. */
  #current: FileVersion;
  #main: Map<string, string>;
  #included: Map<string, string>;
  /** The names that were edited in an included file, behind an older line that CONFIG REWRITE has saved. */
  readonly shadowed: Set<string>;
  /** The edited names that wait for a restart or for ACL LOAD. */
  readonly unloaded = new Set<string>();

  constructor(loaded: Reading, stored?: StoredEdits) {
    const lines = digestsOf(loaded.lines);
    const { original = lines, seen = lines, edited = [], saved = [], stamps } = stored ?? {};
    // Release 0.3.0 stores no stamps. If its two versions differ, the node has saved the file.
    const [deployedStamp, currentStamp] =
      stamps ?? (String(original) === String(seen) ? [loaded.stamp, loaded.stamp] : [0, 1]);
    this.#deployed = versionOf(original, edited, deployedStamp);
    this.#current = versionOf(seen, stamps === undefined ? [...edited, ...saved] : saved, currentStamp);
    this.#main = new Map(stored?.mainLines ?? digestsOf(loaded.main));
    this.#included = new Map(stored?.included ?? digestsOf(loaded.included));
    this.shadowed = new Set(stored?.shadowed);
    if (stamps !== undefined || loaded.kind !== "host") return;
    // Release 0.3.0 stores no included lines either, so each changed line of a host counts as an edit.
    for (const name of changedNames(this.#current.lines, loaded.lines)) this.#markEdited(name);
    this.#setCurrent(loaded, this.newer);
  }

  toJSON(): StoredEdits {
    return {
      original: [...this.#deployed.lines],
      edited: [...this.#deployed.newer],
      seen: [...this.#current.lines],
      saved: [...this.newer],
      stamps: [this.#deployed.stamp, this.#current.stamp],
      mainLines: [...this.#main],
      included: [...this.#included],
      shadowed: [...this.shadowed],
    };
  }

  get newer(): ReadonlySet<string> {
    return this.#current.newer;
  }

  /** Empty if the files have no such line. */
  digestOf(name: string): string {
    return (this.shadowed.has(name) ? this.#included : this.#current.lines).get(name) ?? "";
  }

  /** Records the edits since the last call. */
  read(files: Reading): void {
    if (this.#isDeployment(files)) this.#readDeployment(files);
    else {
      this.#readIncludedFiles(files);
      this.#readMainFile(files);
    }
    this.#included = new Map(digestsOf(files.included));
    this.#setCurrent(files, this.newer);
  }

  /** @param names the names whose running values the node has written. These include changes made on this node alone. */
  save(files: Reading, names: readonly string[]): void {
    this.#setCurrent(files, [...this.newer, ...names]);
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

  /** Returns the names for which the loaded lines apply. A host's copy of the files can lack the latest edits. */
  load({ lines, included }: Reading): string[] {
    this.unloaded.clear();
    for (const name of this.newer)
      if (!hasLine(this.shadowed.has(name) ? included : lines, name, this.digestOf(name)))
        this.unloaded.add(name);
    return [...this.newer].filter((name) => !this.unloaded.has(name));
  }

  /** True if the files are a new version of the operator's own copy, and not of a file that the node has saved. */
  #isDeployment({ kind, lines, stamp }: Reading): boolean {
    const isUntouched =
      stamp === this.#current.stamp && changedNames(this.#current.lines, lines).length === 0;
    const hasStampOfSave = stamp >= this.#current.stamp && stamp > this.#deployed.stamp;
    if (kind === "host" || isUntouched || hasStampOfSave) return false;
    // An edit can remove the stamp of an ACL file, so the version with more identical lines is its origin.
    const countIdentical = (version: FileVersion): number =>
      digestsOf(lines).filter(([name, digest]) => version.lines.get(name) === digest).length;
    return kind !== "aclfile" || countIdentical(this.#deployed) >= countIdentical(this.#current);
  }

  /** A deployment discards the node's saves. Only its differences from the previous deployment are edits. */
  #readDeployment({ lines, stamp }: Reading): void {
    for (const name of changedNames(this.#current.lines, lines)) this.#markRestored(name);
    for (const name of changedNames(this.#deployed.lines, lines)) this.#markEdited(name);
    this.#deployed = versionOf(digestsOf(lines), this.newer, stamp);
    this.shadowed.clear();
  }

  /** No node writes to an included file, so an edit there also belongs to the operator's own copy. */
  #readIncludedFiles({ kind, included }: Reading): void {
    const { lines, newer, stamp } = this.#deployed;
    for (const name of changedNames(this.#included, included)) {
      // The operator's own main file overrides an included file. A saved line does not, and a host has only saved lines.
      const isOverridden = stamp === this.#current.stamp || lines.get(name) !== this.#included.get(name);
      if (isOverridden && kind !== "host") continue;
      if (included.has(name)) lines.set(name, writtenDigest(included, name));
      else lines.delete(name);
      newer.add(name);
      this.shadowed.add(name);
      this.#markEdited(name);
    }
  }

  #readMainFile({ kind, lines, included, main }: Reading): void {
    for (const name of changedNames(this.#current.lines, lines)) {
      // A host removes a saved line to uncover the operator's line.
      const isUncovered = kind === "host" && writtenDigest(lines, name) === writtenDigest(included, name);
      if (isUncovered) this.#markRestored(name);
      else this.#markEdited(name);
      if (!hasLine(main, name, this.#main.get(name))) this.shadowed.delete(name);
    }
  }

  #markEdited(name: string): void {
    this.#current.newer.add(name);
    this.unloaded.add(name);
  }

  /** The line of the operator's own copy is back. That line is newer than the entry only if it was newer before. */
  #markRestored(name: string): void {
    if (this.#deployed.newer.has(name)) return this.#markEdited(name);
    this.#current.newer.delete(name);
    this.unloaded.delete(name);
  }

  #setCurrent({ lines, stamp, main }: Reading, newer: Iterable<string>): void {
    this.#current = versionOf(digestsOf(lines), newer, stamp);
    this.#main = new Map(digestsOf(main));
  }
}
