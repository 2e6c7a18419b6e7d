// The model's keyspace, and the rules that its commands share.
import type { Plain } from "../../resp.ts";
import { type Match, type Path, select, type Trail, valueAt } from "./paths.ts";
import { clone, depthOf, isArray, isObject, type Json, MAX_DEPTH, print } from "./values.ts";

/** The model's error reply. */
class Refusal extends Error {}

export function refuse(text: string): never {
  throw new Refusal(text);
}

export const NO_KEY = "ERR could not perform this operation on a key that doesn't exist";
export const NO_PATH = "ERR Path does not exist";

export class Documents {
  /** The root of each key's document. */
  readonly roots = new Map<string, Json>();
  readonly #texts = new Map<string, string>();

  /** Returns a command's reply and the resulting documents. This object stays unchanged. */
  after(command: (documents: Documents) => Plain): { reply: Plain; documents: Documents } {
    const documents = new Documents();
    for (const [key, root] of this.roots) documents.roots.set(key, clone(root));
    try {
      return { reply: command(documents), documents };
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      return { reply: `-${error.message}`, documents: this };
    }
  }

  /** Returns a document's text. It is cached, so a command must not call this. */
  text(key: string): string | null {
    if (this.roots.has(key) && !this.#texts.has(key)) this.#texts.set(key, print(this.roots.get(key)!));
    return this.#texts.get(key) ?? null;
  }

  /** @param ifMissing the error for a missing key */
  matches(key: string, { selectors }: Path, ifMissing = NO_KEY): Match[] {
    return this.roots.has(key) ? select(this.roots.get(key)!, selectors) : refuse(ifMissing);
  }

  at(key: string, trail: Trail): Json | undefined {
    return valueAt(this.roots.get(key) ?? null, trail);
  }

  /** Stores a copy of a value as the root, as an existing item, or as a new or existing member. */
  put(key: string, trail: Trail, value: Json): void {
    if (trail.length + depthOf(value) > MAX_DEPTH) refuse("ERR recursion limit exceeded");
    const [parent, last] = [this.at(key, trail.slice(0, -1)), trail.at(-1)];
    if (last === undefined) this.roots.set(key, clone(value));
    else if (isArray(parent) && typeof last === "number" && last < parent.length) parent[last] = clone(value);
    else if (isObject(parent) && typeof last === "string") parent.set(last, clone(value));
  }
}
