// Detects changes to the configuration file and to the files that it names.
import { versionOf } from "../../io/disk.ts";

export class WatchedFiles {
  /** By path, the version that was read. */
  readonly #versions = new Map<string, string>();
  #lastPolled = "";

  clear(): void {
    this.#versions.clear();
  }

  /** Call this before reading the file, so that a concurrent change is not missed. */
  add(path: string): void {
    if (!this.#versions.has(path)) this.#versions.set(path, versionOf(path));
  }

  /**
   * Returns true if a file has changed, but not since the previous poll. A half-written ACL file can be
   * valid, and loading it would disconnect the clients of the missing users.
   */
  poll(): boolean {
    const previous = this.#lastPolled;
    this.#lastPolled = [...this.#versions.keys()].map(versionOf).join(";");
    return this.#lastPolled === previous && previous !== [...this.#versions.values()].join(";");
  }
}
