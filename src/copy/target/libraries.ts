// Collects the function libraries of a source. Every shard of a cluster reports its own copy of a library.
import { byteText } from "../../base/byte-text.ts";
import { printableLine } from "../../base/printable.ts";
import { OperatorError } from "../../client/errors.ts";
import { ReplyError } from "../../resp/errors.ts";
import { parseLibraryHeader } from "../../scripting/functions/library.ts";

/** Unlike `*`, this pattern counts as a selection, which leaves the libraries out. */
export const WITHOUT_LIBRARIES = "pass --match '**' to copy the keys without functions";

/** The code of each library as a byte string, by name. */
export class Libraries extends Map<string, string> {
  /** Returns false if the library is known. Throws an OperatorError if its name is known with other code. */
  add(code: Uint8Array): boolean {
    const [name, text] = [nameOf(code), byteText(code)];
    const known = this.get(name);
    if (known === text) return false;
    if (known !== undefined)
      throw new OperatorError(
        `the source's masters have different versions of the function library ${name}. Load one version on all of them, or ${WITHOUT_LIBRARIES}.`,
      );
    this.set(name, text);
    return true;
  }
}

/** Unlike `parseLibraryHeader`, also reads the first line of a library that slotmesh cannot load. */
export const libraryNameIn = (code: Uint8Array): string | undefined =>
  /^#!.*\s["']?name=["']?(\w+)/i.exec(byteText(code))?.[1];

function nameOf(code: Uint8Array): string {
  try {
    return parseLibraryHeader(code).name;
  } catch (error) {
    if (!(error instanceof ReplyError)) throw error;
    throw new OperatorError(
      `a function library of the source cannot be loaded (${printableLine(error.message)}): ${WITHOUT_LIBRARIES}`,
    );
  }
}
