// Checks that the files which the next start needs are still the ones that this node wrote, and has their owners write
// them again otherwise. Writes to a deleted or replaced file succeed, so the loss would only show at that start.
import { problemOf } from "../../io/disk.ts";
import { changeAt, type TrackedFile } from "../../io/files/tracked-file.ts";
import type { Log } from "../../io/serving/log.ts";
import type { DataDirectory } from "./data-directory.ts";

export interface NeededFiles extends TrackedFile {
  /** Writes the files again, or starts to. Called repeatedly while the change remains. May throw DiskError. */
  restore(): void;
}

export class FileCheck {
  /** "changed": one tick has seen a change. "restoring": the change is logged. */
  readonly #states = new Map<NeededFiles, "intact" | "changed" | "restoring">();

  constructor(
    private readonly log: Log,
    private readonly directory: DataDirectory,
  ) {}

  /** Files are restored in the order of registration. */
  add(files: NeededFiles): void {
    this.#states.set(files, "intact");
  }

  get needsFullRate(): boolean {
    return [...this.#states.values()].includes("changed");
  }

  /** Restores only at the second tick, so that a tool can finish replacing a file or deleting the directory. */
  tick(): void {
    for (const [files, state] of this.#states)
      if (state !== "intact") this.check(files);
      else if (files.findChange() !== undefined) this.#states.set(files, "changed");
  }

  check(files: NeededFiles): void {
    const change = files.findChange();
    const isNew = this.#states.get(files) !== "restoring";
    if (change !== undefined) {
      if (isNew) this.log.warn(`${change} while in use: writing it again`);
      const problem = problemOf(() => files.restore());
      if (isNew && problem !== undefined) this.log.warn(`Cannot write ${problem.path}: ${problem.reason}`);
    }
    const isIntact = change === undefined || files.findChange() === undefined;
    this.#states.set(files, isIntact ? "intact" : "restoring");
  }

  checkAll(): void {
    for (const files of this.#states.keys()) this.check(files);
  }

  /** The last check before the node stops. It does not bring back a data directory that a test has cleaned up. */
  finish(): void {
    const change = changeAt(this.directory.path);
    if (change === undefined) this.checkAll();
    else this.log.warn(`${change} while in use`);
  }
}
