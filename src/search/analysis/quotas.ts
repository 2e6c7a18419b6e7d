// The limits of one document. A write to a key can analyse all of it again while the node waits, so together they keep that
// work below a second. They count only what the document contains, so every node reaches the same result.
import { SOURCE_MAX_BYTES } from "../../../assembly/abi.ts";
import { DocumentLimitError } from "../../engine/search/source.ts";

/** The `usage` of a document that is exactly at a limit. */
export const FULL_USAGE = 2 ** 24;

export class Quota {
  used = 0;

  constructor(
    private readonly limit: number,
    private readonly unit: string,
  ) {}

  get share(): number {
    return this.used / this.limit;
  }

  /** Throws a DocumentLimitError if the total exceeds the limit. */
  spend(amount: number): void {
    if ((this.used += amount) > this.limit)
      throw new DocumentLimitError(`ERR the document exceeds the limit of ${this.limit} ${this.unit}`);
  }
}

export class DocumentQuotas {
  readonly bytes = new Quota(SOURCE_MAX_BYTES, "bytes of indexed values");
  readonly words = new Quota(500_000, "words and tags");
  /**
   * Each number and point, and each spelling of a tag or a word in a field. The stem and the phonetic code of a word
   * count too. A long novel has about 40 000.
   */
  readonly entries = new Quota(100_000, "index entries");
  /** Each vector can cost one insertion into a graph. */
  readonly vectors = new Quota(1024, "vectors");

  /** The greatest share of a limit, rounded up. The sum for several parts bounds the usage of the whole. */
  get usage(): number {
    return Math.ceil(
      FULL_USAGE * Math.max(this.bytes.share, this.words.share, this.entries.share, this.vectors.share),
    );
  }

  /** The cost of indexing the document so far, in bytes of text. */
  get work(): number {
    return this.bytes.used + 32 * this.entries.used + 2048 * this.vectors.used;
  }
}
