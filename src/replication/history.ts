// The replication IDs of a data set. Two servers with the same replication ID and offset have the same data.
// A promoted replica gets a new ID and still accepts PSYNC for the old ID, up to the offset of the promotion.

/** The empty replication ID: 40 zeros. */
export const NO_ID = "0".repeat(40);

/**
 * Largest offset accepted from a peer or a file. This is half of 2^53, so an accepted offset can keep growing
 * without losing precision as a JavaScript number.
 */
const LARGEST_OFFSET = 2 ** 52;

/** Returns true if the number is a valid replication offset. */
export function isOffset(value: number): boolean {
  return Number.isInteger(value) && value >= 0 && value <= LARGEST_OFFSET;
}

/** Returns true if the text is a valid replication ID. */
export function isReplId(text: string): boolean {
  return /^[0-9a-f]{40}$/i.test(text);
}

export class History {
  replId: string;
  /** The previous replication ID, valid up to `secondOffset`. */
  replId2 = NO_ID;
  /** Highest PSYNC offset that is accepted for `replId2`; -1 if there is no previous ID. */
  secondOffset = -1;

  /** @param replId 40 hexadecimal digits */
  constructor(replId: string) {
    this.replId = replId;
  }

  /** Starts a new history that is shared with no other server, and clears the previous ID. */
  renew(replId: string): void {
    this.replId = replId;
    this.replId2 = NO_ID;
    this.secondOffset = -1;
  }

  /**
   * Switches to a new ID and keeps the current one as `replId2`. Called when this server or its master is
   * promoted.
   * @param offset replication offset that this server reached under the old ID
   */
  shift(replId: string, offset: number): void {
    this.replId2 = this.replId;
    // +1: a replica requests the first byte that it lacks, and PSYNC offsets start at 1.
    this.secondOffset = offset + 1;
    this.replId = replId;
  }
}
