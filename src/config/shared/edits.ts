// Decides for which users or directives a node's own file applies instead of the cluster's entry: those whose line has
// changed since the node adopted the entry, and those that the node has saved to the file since then.

/** A digest of the line of each user or directive, and one of the whole file under the name WHOLE_FILE. */
export type Digests = ReadonlyMap<string, string>;

/** No user and no directive can have this name. */
export const WHOLE_FILE = " ";

export interface StoredEdits {
  readonly original: readonly (readonly [string, string])[];
  readonly seen: readonly (readonly [string, string])[];
  readonly edited: readonly string[];
  readonly saved: readonly string[];
}

const isSameFile = (a: Digests, b: Digests): boolean => a.get(WHOLE_FILE) === b.get(WHOLE_FILE);

export class Edits {
  /** The file as the operator last wrote it. */
  #original: Digests;
  /** The file as the node last read or saved it. */
  #seen: Digests;
  readonly #edited: Set<string>;
  readonly #saved: Set<string>;

  constructor({ original, seen, edited, saved }: StoredEdits) {
    this.#original = new Map(original);
    this.#seen = new Map(seen);
    this.#edited = new Set(edited);
    this.#saved = new Set(saved);
  }

  static of(atStart: Digests, now: Digests): Edits {
    return new Edits({ original: [...atStart], seen: [...now], edited: [], saved: [] });
  }

  toJSON(): StoredEdits {
    const [original, seen] = [[...this.#original], [...this.#seen]];
    return { original, seen, edited: [...this.#edited], saved: [...this.#saved] };
  }

  /** The names for which the file applies. */
  get names(): string[] {
    return [...new Set([...this.#edited, ...this.#saved])];
  }

  has(name: string): boolean {
    return this.#edited.has(name) || this.#saved.has(name);
  }

  /** Empty if the file has no such line. */
  digestOf(name: string): string {
    return this.#seen.get(name) ?? "";
  }

  /**
   * @param isStart a container can return to the operator's file at a restart, which is not an edit
   * @param isByNode true for a file in the form that nodes write. Its return to an earlier content is an edit.
   */
  read(file: Digests, isStart = false, isByNode = (): boolean => false): void {
    let before = this.#seen;
    if (!isSameFile(file, before)) {
      const isOriginal = !isByNode();
      if (isStart && isOriginal && isSameFile(file, this.#original)) before = this.#original;
      else for (const name of this.#saved) this.#edited.add(name);
      this.#saved.clear();
      if (isOriginal) this.#original = file;
    } else if (isSameFile(file, this.#original)) this.#original = file; // an included file may have changed
    for (const name of [...before.keys(), ...file.keys()])
      if (name !== WHOLE_FILE && before.get(name) !== file.get(name)) this.#edited.add(name);
    this.#seen = file;
  }

  /** @param names the users or directives whose current state the file now has */
  save(file: Digests, names: Iterable<string>): void {
    for (const name of names) if (name !== WHOLE_FILE) this.#saved.add(name);
    this.#seen = file;
  }

  /** Called after the node has adopted entries. The file still applies for `kept`. */
  replace(isReplaced: (name: string) => boolean, kept: readonly string[]): void {
    for (const names of [this.#edited, this.#saved])
      for (const name of names) if (isReplaced(name)) names.delete(name);
    for (const name of kept) this.#edited.add(name);
  }
}
