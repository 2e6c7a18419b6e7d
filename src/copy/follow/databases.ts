// Maps the source's databases to the target's while following.
import { OperatorError } from "../../client/errors.ts";
import type { Selection } from "../selection.ts";

export class Databases {
  readonly #sources = new Map<number, number>();

  constructor(private readonly selection: Selection) {}

  /** The source database of each target database so far. */
  get sources(): ReadonlyMap<number, number> {
    return this.#sources;
  }

  /** Throws an OperatorError if two databases with keys would be merged: their writes would affect each other. */
  targetOf(database: number): number {
    const target = this.selection.targetDatabase(database)!;
    const other = this.#sources.get(target);
    if (other === undefined) this.#sources.set(target, database);
    else if (other !== database)
      throw new OperatorError(
        `--follow cannot merge the source's databases ${other} and ${database} into database ${target}. Pass --skip-db for one of them, or import without --follow.`,
      );
    return target;
  }
}
