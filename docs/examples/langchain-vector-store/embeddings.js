// A deterministic replacement for an embedding model: texts are close if they share words.
import { createHash } from "node:crypto";
import { Embeddings } from "@langchain/core/embeddings";

const DIMENSIONS = 256;

export class WordCountEmbeddings extends Embeddings {
  /** Counts each word in the dimension that the first byte of its hash selects. */
  async embedQuery(text) {
    const vector = Array.from({ length: DIMENSIONS }, () => 0);
    for (const word of text.toLowerCase().match(/\w+/g) ?? [])
      vector[createHash("sha256").update(word).digest()[0]]++;
    return vector;
  }

  embedDocuments(texts) {
    return Promise.all(texts.map((text) => this.embedQuery(text)));
  }
}
