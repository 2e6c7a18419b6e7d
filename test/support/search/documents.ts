// An engine with one document reader.
import { fromUnicode } from "../../../src/base/byte-text.ts";
import type { IndexedDocument } from "../../../src/engine/search/model.ts";
import type { IndexDefinition } from "../../../src/search/definition/model.ts";
import { parseDefinition } from "../../../src/search/definition/parse.ts";
import { DocumentReader } from "../../../src/search/documents/reader.ts";
import { parseSearch } from "../../../src/search/query/parse.ts";
import type { Content } from "../../../src/search/results/model.ts";
import { InProcess } from "../engine/inprocess.ts";

export class Documents {
  readonly engine = new InProcess();
  readonly definition: IndexDefinition;
  readonly reader: DocumentReader;

  /** @param options the arguments of FT.CREATE after the name, separated by spaces */
  constructor(options: string) {
    this.definition = parseDefinition(["index", ...options.split(" ")]);
    this.reader = new DocumentReader(this.engine.memory, this.definition);
  }

  setJson(key: string, value: unknown): void {
    this.engine.must("JSON.SET", key, "$", JSON.stringify(value));
  }

  /** Throws unless the key can be indexed. */
  document(key: string): IndexedDocument {
    const result = this.reader.read(key);
    if (result.kind !== "document") throw new Error(`${key} is not a document: ${JSON.stringify(result)}`);
    return result.document;
  }

  /** Returns the fields that FT.SEARCH returns for the key. `words` starts with the query. */
  content(key: string, words: readonly string[], distance?: number): Content {
    const request = parseSearch(this.definition, words.map(fromUnicode));
    return this.reader.content(key, request, { key, score: 0, distance, sortValue: undefined });
  }
}
