// The registry of loaded function libraries (FUNCTION LOAD) and their functions, indexed by name. Function
// names are case-insensitive; library names are case-sensitive.
import { ReplyError } from "../../resp/errors.ts";
import type { Library, LibraryFunction } from "./library.ts";

export class Catalogue {
  readonly #libraries = new Map<string, Library>();
  readonly #functions = new Map<string, LibraryFunction>();
  #codeBytes = 0;

  get libraries(): Iterable<Library> {
    return this.#libraries.values();
  }

  get libraryCount(): number {
    return this.#libraries.size;
  }

  get functionCount(): number {
    return this.#functions.size;
  }

  /** Total size of the source code of all libraries. */
  get codeBytes(): number {
    return this.#codeBytes;
  }

  library(name: string): Library | undefined {
    return this.#libraries.get(name);
  }

  find(name: string): LibraryFunction | undefined {
    return this.#functions.get(name.toLowerCase());
  }

  /**
   * Adds libraries atomically. Throws a ReplyError if a library name or a function name is already in use.
   * @param replaces true to replace existing libraries of the same name
   * @returns the libraries that were replaced
   */
  add(libraries: Iterable<Library>, replaces: boolean): readonly Library[] {
    const added = [...libraries];
    const replaced: Library[] = [];
    for (const { name } of added) {
      const old = this.#libraries.get(name);
      if (old === undefined) continue;
      if (!replaces) throw new ReplyError(`ERR Library ${name} already exists`);
      replaced.push(old);
    }
    for (const library of replaced) this.remove(library);
    const duplicate = added
      .flatMap(({ functions }) => [...functions.keys()])
      .find((name) => this.find(name) !== undefined);
    if (duplicate !== undefined) {
      for (const library of replaced) this.#link(library);
      throw new ReplyError(`ERR Function ${duplicate} already exists`);
    }
    for (const library of added) this.#link(library);
    return replaced;
  }

  remove({ name, code, functions }: Library): void {
    this.#codeBytes -= code.length;
    this.#libraries.delete(name);
    for (const key of functions.keys()) this.#functions.delete(key.toLowerCase());
  }

  #link(library: Library): void {
    this.#codeBytes += library.code.length;
    this.#libraries.set(library.name, library);
    for (const [name, entry] of library.functions) this.#functions.set(name.toLowerCase(), entry);
  }
}
