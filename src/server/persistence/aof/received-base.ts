// A replica stores the RDB of a full sync beside its AOF while the bytes arrive. Once loaded, the RDB becomes
// the AOF's base, so the files never describe an older dataset than the one that the node serves.
import { type DiskError, problemOf } from "../../../io/disk.ts";
import { NewFile } from "../../../io/new-file.ts";

export class ReceivedBase {
  #file: NewFile | undefined;
  /** The first disk error. It does not interrupt the sync: `moveTo` throws it. */
  #problem: DiskError | undefined;

  /** @param path names the temporary file */
  constructor(path: string, isDurable: boolean) {
    this.#problem = problemOf(() => (this.#file = new NewFile(path, isDurable)));
  }

  write(bytes: Uint8Array): void {
    const file = this.#file;
    if (file === undefined) return;
    this.#problem = problemOf(() => file.write(bytes));
    if (this.#problem === undefined) file.syncAhead();
    else this.discard();
  }

  /** Syncs the file and gives it its final name. Throws DiskError. */
  moveTo(path: string): void {
    if (this.#problem !== undefined) throw this.#problem;
    this.#file!.finish(path);
    this.#file = undefined;
  }

  /** Deletes the file, unless it was moved. */
  discard(): void {
    this.#file?.abandon();
    this.#file = undefined;
  }
}
