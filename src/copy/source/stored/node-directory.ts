// The directories of the servers that wrote a stored source. A server that still runs makes a copy of its files outdated.
import { join } from "node:path";
import { printableLine } from "../../../base/printable.ts";
import { findLockOwner } from "../../../io/directory-lock.ts";
import { absolute, exists, isFile, listDirectory, versionOf } from "../../../io/disk.ts";
import { findWriters } from "../../../io/files/file-writers.ts";
import { lockFolderOf, recordPathOf } from "../../../server/base/opened-directory.ts";
import { isBucketUrl } from "../../bucket-url.ts";
import { directoryOf, findAofs, MANIFEST_SUFFIX } from "./aof/discovery.ts";

export class NodeDirectory {
  readonly path: string;
  readonly #version: string;

  /** Create it before the data is read. `source` is a manifest, a single-file AOF or an RDB file. */
  constructor(readonly source: string) {
    this.path = directoryOf(source);
    this.#version = this.#currentVersion();
  }

  /** The files to which a server may be appending. */
  get dataFiles(): string[] {
    if (!this.source.endsWith(MANIFEST_SUFFIX)) return [this.source];
    const folder = absolute("..", this.source);
    const stem = absolute(this.source).slice(0, -MANIFEST_SUFFIX.length);
    const files = listDirectory(folder).map((name) => join(folder, name));
    return files.filter((file) => file.startsWith(stem) && file.endsWith(".aof"));
  }

  get hasChanged(): boolean {
    return this.#currentVersion() !== this.#version;
  }

  #currentVersion(): string {
    return this.dataFiles.map(versionOf).join(" ");
  }
}

/** A backup has no such directory. Throws DiskError. */
export function findNodeDirectories(paths: readonly string[]): NodeDirectory[] {
  const sources = paths
    .filter((path) => !isBucketUrl(path))
    .flatMap((path) => (isFile(path) ? [path] : findAofs(path)));
  return sources.map((source) => new NodeDirectory(source));
}

/** Returns a warning for each directory that a server has open, or has written to since it was found. */
export async function inUseWarnings(directories: readonly NodeDirectory[]): Promise<string[]> {
  const writers = findWriters(directories.flatMap(({ dataFiles }) => dataFiles));
  const warnings = new Set<string>();
  for (const { path, dataFiles, hasChanged } of directories) {
    const writer = dataFiles.map((file) => writers.get(file)).find(Boolean);
    // The lock also reveals a process in another container, and needs no /proc.
    const processId = writer ?? (await findLockOwner(lockFolderOf(path)).catch(() => undefined));
    if (processId === undefined && !hasChanged) continue;
    const name = printableLine(path);
    const state =
      processId === undefined ? "has changed since it was read" : `is in use by process ${processId}`;
    const source = exists(recordPathOf(path)) ? name : "the server's address";
    warnings.add(
      `${name} ${state}, so a copy lacks its later writes. Stop every process that uses it first, or run slotmesh import --follow with ${source} as the source.`,
    );
  }
  return [...warnings];
}
