// The operator's latest change of a value wins, whether by a command or in a file. `slotmesh config set` and `acl apply`
// change only the cluster's entries. So an edit is a line whose digest has changed, and that line is newer than the cluster's
// entry until the next command for its name (`supersede`).
import { changedNames, type Digests, digestsOf, hasLine, type Reading, writtenDigest } from "./lines.ts";
import { type LoginPart, type StoredLogins, UneditedLogins } from "./logins.ts";
import { Original } from "./original.ts";

/** Release 0.3.0 reads and writes only the first four fields. */
export interface StoredEdits {
  readonly original: Digests;
  readonly edited: readonly string[];
  readonly seen: Digests;
  readonly saved: readonly string[];
  readonly stamps?: readonly [original: number, seen: number];
  readonly mainLines?: Digests;
  readonly included?: Digests;
  readonly shadowed?: readonly string[];
  readonly logins?: StoredLogins;
}

/** A line that another node has found to be newer than an entry. */
export interface NewerLine {
  readonly name: string;
  readonly digest: string;
  readonly uneditedParts: readonly string[];
}

/** Release 0.3.0 stores a digest of the whole file under this name. */
const WHOLE_FILE = " ";

const linesOf = (digests: Digests): Map<string, string> =>
  new Map(digests.filter(([name]) => name !== WHOLE_FILE));

/** The edits of either the directives or the users of a node. */
export class Edits {
  /** The names whose line, or whose lack of a line, is newer than the cluster's entry. */
  readonly newer: Set<string>;
  /** The names that were edited in an included file, behind an older line that a node has saved in the main file. */
  readonly shadowed: Set<string>;
  readonly logins: UneditedLogins;
  /** The names that become newer again when a node's saved line is removed. */
  #newerBehindSave: Set<string>;
  #lines: Map<string, string>;
  #main: Map<string, string>;
  #included: Map<string, string>;
  #stamp: number;
  /** Undefined while the operator is the only writer of the files. */
  #original: Original | undefined;

  constructor(loaded: Reading, stored?: StoredEdits) {
    const { seen = digestsOf(loaded.lines), original = seen, edited = [], saved = [], stamps } = stored ?? {};
    this.newer = new Set(stamps === undefined ? [...edited, ...saved] : saved);
    this.shadowed = new Set(stored?.shadowed);
    this.logins = new UneditedLogins(loaded.logins, stored?.logins);
    this.#newerBehindSave = new Set(edited);
    this.#lines = linesOf(seen);
    this.#main = new Map(stored?.mainLines ?? digestsOf(loaded.main));
    this.#included = new Map(stored?.included ?? digestsOf(loaded.included));
    // Release 0.3.0 stores no stamps. If its two versions differ, the node has saved the file.
    const isSame = String(original) === String(seen);
    const [originalStamp, stamp] = stamps ?? (isSame ? [loaded.stamp, loaded.stamp] : [0, 1]);
    this.#stamp = stamp;
    if (loaded.kind !== "host") {
      if (!isSame || originalStamp !== stamp) this.#original = new Original(linesOf(original), originalStamp);
    } else if (stamps === undefined)
      // Release 0.3.0 stores no included lines, so each changed line of a host counts as an edit.
      this.#record(loaded, changedNames(this.#lines, loaded.lines));
  }

  toJSON(): StoredEdits {
    return {
      original: [...(this.#original?.lines ?? this.#lines)],
      edited: [...this.#newerBehindSave],
      seen: [...this.#lines],
      saved: [...this.newer],
      stamps: [this.#original?.stamp ?? this.#stamp, this.#stamp],
      mainLines: [...this.#main],
      included: [...this.#included],
      shadowed: [...this.shadowed],
      logins: this.logins.toJSON(),
    };
  }

  /** Empty if the files have no such line. */
  digestOf(name: string): string {
    return (this.shadowed.has(name) ? this.#included : this.#lines).get(name) ?? "";
  }

  /** Records the edits since the last call. */
  read(files: Reading): void {
    // Another node that reads the same file has rewritten it.
    if (files.stamp > this.#stamp) this.#rememberOriginal(files);
    if (this.#original?.hasReplaced(this.#lines, this.#stamp, files)) {
      for (const name of changedNames(this.#lines, files.lines)) this.#uncover(name);
      this.#record(files, changedNames(this.#original.lines, files.lines));
      this.shadowed.clear();
      this.#original = undefined;
    } else {
      this.#readIncludedFiles(files);
      this.#readMainFile(files);
    }
    this.#included = new Map(digestsOf(files.included));
    this.logins.read(files.logins, this.#original === undefined);
    this.logins.supersedeAllExcept(this.newer);
  }

  /** Records the operator's CONFIG REWRITE or ACL SAVE as an edit of these names. */
  save(
    files: Reading,
    names: readonly string[],
    hasClusterValue: (user: string, part: LoginPart) => boolean = () => false,
  ): void {
    this.#rememberOriginal(files);
    this.#record(files, names);
    this.shadowed.clear();
    this.logins.save(files.logins, hasClusterValue);
    this.logins.supersedeAllExcept(this.newer);
  }

  /** Marks lines as older than an entry. `kept` has the lines that are newer even than that entry. */
  supersede(isCovered: (name: string) => boolean, kept: readonly NewerLine[] = []): void {
    for (const names of [this.newer, this.shadowed, this.#newerBehindSave])
      for (const name of names) if (isCovered(name)) names.delete(name);
    const behindSave = this.#original?.lines ?? this.#included;
    for (const { name, digest, uneditedParts } of kept) {
      this.logins.supersede(name, uneditedParts);
      if ((this.#lines.get(name) ?? "") === digest) this.newer.add(name);
      if ((behindSave.get(name) ?? "") === digest) this.#newerBehindSave.add(name);
    }
    this.logins.supersedeAllExcept(this.newer);
  }

  /** Returns the names for which the loaded lines apply. A host's copy of the files can lack the latest edits. */
  applyingIn({ lines, included }: Reading): string[] {
    return [...this.newer].filter((name) =>
      hasLine(this.shadowed.has(name) ? included : lines, name, this.digestOf(name)),
    );
  }

  /** The operator's own main file overrides an included file. A saved line does not, and a host has only saved lines. */
  #readIncludedFiles({ kind, included }: Reading): void {
    for (const name of changedNames(this.#included, included)) {
      const isOverridden = !this.#original || this.#original.lines.get(name) !== this.#included.get(name);
      if (isOverridden && kind !== "host") continue;
      this.#original?.copyLine(name, included);
      for (const names of [this.newer, this.shadowed, this.#newerBehindSave]) names.add(name);
    }
  }

  #readMainFile(files: Reading): void {
    const { kind, lines, included, main } = files;
    for (const name of changedNames(this.#lines, lines)) {
      // A host removes a saved line to uncover the operator's line.
      if (kind === "host" && writtenDigest(lines, name) === writtenDigest(included, name))
        this.#uncover(name);
      else this.newer.add(name);
      if (!hasLine(main, name, this.#main.get(name))) this.shadowed.delete(name);
    }
    this.#record(files, []);
  }

  #rememberOriginal({ kind }: Reading): void {
    if (this.#original !== undefined || kind === "host") return;
    this.#original = new Original(this.#lines, this.#stamp);
    this.#newerBehindSave = new Set(this.newer);
  }

  #uncover(name: string): void {
    if (this.#newerBehindSave.has(name)) this.newer.add(name);
    else this.newer.delete(name);
  }

  #record(files: Reading, edited: readonly string[]): void {
    for (const name of edited) this.newer.add(name);
    this.#lines = new Map(digestsOf(files.lines));
    this.#main = new Map(digestsOf(files.main));
    this.#stamp = files.stamp;
  }
}
