// The directories of a simulated volume. Creations, renames and unlinks are atomic and reach the disk in
// order, as in the journal of ext4. Only an fsync of an affected directory forces them to disk. An fsync of a
// file does not, because POSIX does not promise that.
import { systemError } from "./errors.ts";
import { File, survivorCount } from "./file.ts";

export type Entry = File | Directory;

export class Directory {
  entries = new Map<string, Entry>();
  readonly durableEntries = new Map<string, Entry>();
  /** The version of the tree after the last change that affected this directory. */
  version = 0;
  linkCount = 0;

  constructor(
    readonly inode: number,
    public changedAtMs: number,
  ) {}
}

/** A name in a directory, and the entry that has the name, if any. */
export interface Link {
  readonly parent: Directory;
  readonly name: string;
  readonly entry: Entry | undefined;
}

export class Tree {
  readonly #top = new Directory(1, 0);
  #unsynced: (readonly Link[])[] = [];
  #version = 0;

  /** @param root the mount point */
  constructor(
    private readonly root: string,
    private readonly nowMs: () => number,
  ) {
    const directory = new Directory(2, nowMs());
    this.change({ parent: this.#top, name: "", entry: directory });
    this.sync(this.#version);
  }

  /**
   * Looks up a normalized path at or below the mount point. Throws if the parent directory does not exist.
   */
  resolve(path: string, syscall: string): Link {
    const link = this.tryResolve(path);
    if (typeof link === "string") throw systemError(link, syscall, path);
    return link;
  }

  /** Like `resolve`, but returns the error code instead of throwing. */
  tryResolve(path: string): Link | "ENOENT" | "ENOTDIR" {
    const names = path.slice(this.root.length).split("/");
    const name = names.pop()!;
    let parent = this.#top;
    for (const step of names) {
      const next = parent.entries.get(step);
      if (!(next instanceof Directory)) return next === undefined ? "ENOENT" : "ENOTDIR";
      parent = next;
    }
    return { parent, name, entry: parent.entries.get(name) };
  }

  /** Sets or removes the given names in one atomic step. */
  change(...links: readonly Link[]): void {
    this.#unsynced.push(links);
    this.#version++;
    for (const { parent, name, entry } of links) {
      const replaced = parent.entries.get(name);
      if (replaced !== undefined) replaced.linkCount--;
      if (entry !== undefined) entry.linkCount++;
      if (entry instanceof Directory) entry.version = this.#version;
      setEntry(parent.entries, name, entry);
      parent.version = this.#version;
      parent.changedAtMs = this.nowMs();
    }
  }

  /** Makes the changes up to `version` durable. */
  sync(version: number): void {
    const count = this.#unsynced.length - (this.#version - version);
    for (const { parent, name, entry } of this.#unsynced.splice(0, Math.max(0, count)).flat())
      setEntry(parent.durableEntries, name, entry);
  }

  losePower(random: () => number): void {
    const count = this.#unsynced.length;
    if (count > 0) this.sync(this.#version - count + survivorCount(count, random));
    this.#unsynced = [];
    revert(this.#top);
  }

  /** Returns every file with its absolute path, sorted by path. */
  files(): (readonly [path: string, file: File])[] {
    const walk = (path: string, entry: Entry): (readonly [string, File])[] =>
      entry instanceof File
        ? [[path, entry]]
        : [...entry.entries].flatMap(([name, child]) => walk(name === "" ? path : `${path}/${name}`, child));
    return walk(this.root, this.#top).toSorted(([a], [b]) => (a < b ? -1 : 1));
  }
}

function setEntry(entries: Map<string, Entry>, name: string, entry: Entry | undefined): void {
  if (entry === undefined) entries.delete(name);
  else entries.set(name, entry);
}

function revert(directory: Directory): void {
  directory.entries = new Map(directory.durableEntries);
  directory.version = 0;
  for (const entry of directory.entries.values()) {
    entry.linkCount = 1;
    if (entry instanceof Directory) revert(entry);
  }
}
