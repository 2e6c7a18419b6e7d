// Decides from the simulated disks alone whether a change can be committed yet.
import type { File } from "../../io/disk/file.ts";
import type { Server } from "../server.ts";

const logFilesOf = ({ volume }: Server): File[] =>
  volume.tree.files().flatMap(([path, file]) => (path.includes("appendonly") ? [file] : []));

/** The AOFs of some servers just before a change. Its record can only be in a later write to each of them. */
export class CommitPoint {
  readonly #versions: ReadonlyMap<File, number>;
  #isSynced = false;

  constructor(private readonly servers: readonly Server[]) {
    this.#versions = new Map(servers.flatMap(logFilesOf).map((file) => [file, file.version]));
  }

  /** True once every server has written to its AOF again. */
  get isWritten(): boolean {
    return this.#hasPassed((file) => file.version);
  }

  /** True once an fsync on every server has covered such a write. Until then, a power cut can undo the change. */
  get isSynced(): boolean {
    return (this.#isSynced ||= this.#hasPassed((file) => file.syncedVersion));
  }

  #hasPassed(versionOf: (file: File) => number): boolean {
    const isAhead = (file: File): boolean => versionOf(file) > (this.#versions.get(file) ?? 0);
    return this.servers.every((server) => logFilesOf(server).some(isAhead));
  }
}
