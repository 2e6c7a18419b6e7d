// Compares the function libraries of the two sides by name and code.
import { libraryNameIn } from "../target/libraries.ts";
import { digest } from "../../io/hash.ts";
import type { LibraryDifference, SideName } from "./model.ts";

export class LibraryVersions {
  /** The digests of each library's code, by name. The files of a backup can have different versions. */
  readonly #versions: Record<SideName, Map<string, Set<string>>> = { A: new Map(), B: new Map() };

  add(side: SideName, code: Uint8Array): void {
    const name = libraryNameIn(code) ?? "";
    const versions = this.#versions[side].get(name) ?? new Set();
    this.#versions[side].set(name, versions.add(digest("sha256", code)));
  }

  count(side: SideName): number {
    return this.#versions[side].size;
  }

  /**
   * Returns the differences, sorted by name. A copy of uneven masters has the library everywhere, which is no difference.
   * @param uneven the names of the libraries about which a side's masters disagree
   */
  differences(uneven: Record<SideName, readonly string[]>): LibraryDifference[] {
    const { A, B } = this.#versions;
    return [...new Set([...A.keys(), ...B.keys()])].toSorted().flatMap((name): LibraryDifference[] => {
      const [a, b] = [A.get(name), B.get(name)];
      if (a === undefined) return [{ name, kind: "missing in A" }];
      if (b === undefined) return [{ name, kind: "missing in B" }];
      if (uneven.B.includes(name) && !uneven.A.includes(name)) return [{ name, kind: "uneven in B" }];
      const isEqual = a.size === b.size && a.isSubsetOf(b);
      return isEqual ? [] : [{ name, kind: "code" }];
    });
  }
}
