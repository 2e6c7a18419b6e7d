// Checks for, writes and removes the RDB snapshot and AOF files from which a node loads its keys when it
// restarts. The methods throw DiskError if a file operation fails.
import { absolute, exists, listDirectory, remove } from "../../io/disk.ts";
import { FaultDomain } from "../../io/fault-domain.ts";
import type { Node } from "../../server/node.ts";
import { SnapshotFile } from "../../server/persistence/snapshot-file.ts";

export class DataFiles {
  /** Empty if `dbfilename` is empty. */
  readonly snapshotPath: string;
  readonly #isTemporary: boolean;
  readonly #hasSavePoints: boolean;
  readonly #aof: { readonly dir: string; readonly prefix: string } | undefined;

  /** @param node a node that has just started, or that is alone in its directory */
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

  get hasAof(): boolean {
    return this.#aof !== undefined;
  }

  get hasSnapshot(): boolean {
    return this.snapshotPath !== "" && exists(this.snapshotPath);
  }

  /** True if the caller's directory has a snapshot that the node loads but never updates, such as a test fixture. */
  get hasFixture(): boolean {
    return !this.#isTemporary && !this.hasPersistence && this.hasSnapshot;
  }

  /**
   * Writes the snapshot from the memory of a node that was killed or has stopped. That memory has every acknowledged
   * write, so a node that ends with this process needs no AOF.
   */
  saveStopped({ layers, persistence, port }: Node): void {
    if (layers.base.conditions.isLoading) return; // a replica in a full sync, which it repeats
    if (layers.execution.scripting.hasPartialWrites)
      throw new Error(
        `the node on port ${port} was killed during a script that had written: restart it with loseData, or set appendonly`,
      );
    // The stopped node's domain runs nothing. This one cancels the timers that the save starts.
    const domain = new FaultDomain(() => {});
    const options = { isAofBase: false, history: persistence.currentHistory, syncsIncrementally: false };
    try {
      domain.within(() =>
        new SnapshotFile(layers.persistence.snapshotFile, this.snapshotPath, options).writeBlocking(),
      );
    } finally {
      domain.abort();
    }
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
    this.#removeAof();
  }

  /** Like `removeMaintainedData`, but keeps no snapshot. */
  removeAll(): void {
    this.removeSnapshot();
    this.#removeAof();
  }

  #removeAof(): void {
    if (this.#aof === undefined) return;
    const { dir, prefix } = this.#aof;
    for (const name of listDirectory(dir)) if (name.startsWith(`${prefix}.`)) remove(absolute(name, dir));
  }
}
