// Checks for and removes the RDB snapshot and AOF files from which an embedded node loads its keys when it
// restarts. The methods throw DiskError if a file operation fails.
import { absolute, exists, listDirectory, remove } from "../../io/disk.ts";
import type { Node } from "../../server/node.ts";

export class DataFiles {
  /** Empty if `dbfilename` is empty. */
  readonly snapshotPath: string;
  readonly #isTemporary: boolean;
  readonly #hasSavePoints: boolean;
  readonly #aof: { readonly dir: string; readonly prefix: string } | undefined;

  /** @param node a node that has just started */
  constructor({ config, directory, isDurable, persistence }: Node) {
    this.snapshotPath = persistence.path;
    this.#isTemporary = !isDurable;
    this.#hasSavePoints = persistence.hasSavePoints;
    this.#aof = config.flag("appendonly")
      ? { dir: absolute(config.path("appenddirname"), directory), prefix: config.path("appendfilename") }
      : undefined;
  }

  get hasPersistence(): boolean {
    return this.#hasSavePoints || this.#aof !== undefined;
  }

  get hasSnapshot(): boolean {
    return this.snapshotPath !== "" && exists(this.snapshotPath);
  }

  removeSnapshot(): void {
    if (this.hasSnapshot) remove(this.snapshotPath);
  }

  /**
   * True if a node without save points has a snapshot, which it never updates. FLUSHALL leaves such a snapshot in
   * place, and a restart would load the old keys. A snapshot in a directory supplied by the caller does not count,
   * because it may be a test fixture.
   */
  get hasUnmaintainedSnapshot(): boolean {
    return this.#isTemporary && !this.#hasSavePoints && this.hasSnapshot;
  }

  removeUnmaintainedSnapshot(): void {
    if (this.hasUnmaintainedSnapshot) this.removeSnapshot();
  }

  /**
   * Removes the AOF files and the snapshot, so that the node restarts without keys. The node must be stopped.
   * A snapshot in a directory supplied by the caller is kept if the node has no save points, because FLUSHALL
   * would not overwrite that snapshot either.
   */
  removeMaintainedData(): void {
    if (this.#isTemporary || this.#hasSavePoints) this.removeSnapshot();
    if (this.#aof === undefined) return;
    const { dir, prefix } = this.#aof;
    for (const name of listDirectory(dir)) if (name.startsWith(`${prefix}.`)) remove(absolute(name, dir));
  }
}
