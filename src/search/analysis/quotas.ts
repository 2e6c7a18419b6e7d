// The limits of one document. Every write to a key indexes it again while the node waits, so together they keep that
// work below a second. They count only what the document contains, so every node reaches the same result.
import { DocumentLimitError } from "../../engine/search/source.ts";

export class Quota {
  used = 0;

  constructor(
    private readonly limit: number,
    private readonly unit: string,
  ) {}

  /** Throws a DocumentLimitError if the total exceeds the limit. */
  spend(amount: number): void {
    if ((this.used += amount) > this.limit)
      throw new DocumentLimitError(`ERR the document exceeds the limit of ${this.limit} ${this.unit}`);
  }
}

export class DocumentQuotas {
  readonly bytes = new Quota(8 * 2 ** 20, "bytes of indexed values");
  readonly words = new Quota(500_000, "words and tags");
  /**
   * Each number and point, and each spelling of a tag or a word in a field. The stem and the phonetic code of a word
   * count too. A long novel has about 40 000.
   */
  readonly entries = new Quota(100_000, "index entries");
  /** Each vector can cost one insertion into a graph. */
  readonly vectors = new Quota(1024, "vectors");

  /** The cost of indexing the document so far, in bytes of text. */
  get work(): number {
    return this.bytes.used + 32 * this.entries.used + 2048 * this.vectors.used;
  }
}
