// Remembers the BM25 statistics of the documents that each list of key patterns permits, so that a query need not
// test every key of the index. A write only logs its change, and the next query applies the log.
import { keyMatcher } from "./key-patterns.ts";

export interface Corpus {
  readonly documents: number;
  /** The sum of the documents' lengths. */
  readonly length: number;
}

export const EMPTY_CORPUS: Corpus = { documents: 0, length: 0 };

/** Beyond this size everything is forgotten, after which writes log nothing. */
const MAX_BYTES = 1_048_576;
/** An estimate for the objects around a key or a list. */
const BYTES_PER_ENTRY = 64;

export class Corpora {
  /** By the patterns, in JSON. `logLength` is the number of changes that the corpus includes. */
  readonly #known = new Map<string, Corpus & { readonly logLength: number }>();
  #log: (Corpus & { readonly key: string })[] = [];
  #bytes = 0;

  get isEmpty(): boolean {
    return this.#known.size === 0;
  }

  /** @param measure tests every key. Called only if the patterns are unknown. */
  of(patterns: readonly string[], measure: () => Corpus): Corpus {
    const name = JSON.stringify(patterns);
    const known = this.#known.get(name);
    let { documents, length } = known ?? measure();
    if (known === undefined) this.#account(name);
    else if (known.logLength < this.#log.length) {
      const isPermitted = keyMatcher(patterns);
      for (const change of this.#log.slice(known.logLength).filter(({ key }) => isPermitted(key))) {
        documents += change.documents;
        length += change.length;
      }
    }
    this.#known.set(name, { documents, length, logLength: this.#log.length });
    return { documents, length };
  }

  /** Takes the figures of the whole index before and after a change to one key. */
  record(key: string, before: Corpus, after: Corpus): void {
    const [documents, length] = [after.documents - before.documents, after.length - before.length];
    if (documents === 0 && length === 0) return;
    this.#log.push({ key, documents, length });
    this.#account(key);
  }

  clear(): void {
    this.#known.clear();
    this.#log = [];
    this.#bytes = 0;
  }

  #account(text: string): void {
    this.#bytes += BYTES_PER_ENTRY + text.length;
    if (this.#bytes > MAX_BYTES) this.clear();
  }
}
