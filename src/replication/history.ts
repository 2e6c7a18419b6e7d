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

/**
 * Number of previous IDs that are kept. Redis keeps one, but every failover and every restart of a master adds
 * an ID, and a replica can be down for several of them.
 */
const MAX_PREVIOUS_IDS = 8;

export interface PreviousId {
  readonly replId: string;
  /** Highest PSYNC offset that is accepted for this ID. */
  readonly lastOffset: number;
}

export class History {
  replId: string;
  /** Newest first. */
  previousIds: readonly PreviousId[] = [];

  /** @param replId 40 hexadecimal digits */
  constructor(replId: string) {
    this.replId = replId;
  }

  /** The newest previous ID, as INFO reports it. */
  get replId2(): string {
    return this.previousIds[0]?.replId ?? NO_ID;
  }

  /** Highest PSYNC offset that is accepted for `replId2`; -1 if there is no previous ID. */
  get secondOffset(): number {
    return this.previousIds[0]?.lastOffset ?? -1;
  }

  /** Replaces the whole history. */
  renew(replId: string, previousIds: readonly PreviousId[] = []): void {
    this.replId = replId;
    this.previousIds = previousIds;
  }

  /**
   * Switches to a new ID and keeps the current one as a previous ID. Called when this server or its master is
   * promoted.
   * @param offset replication offset that this server reached under the old ID
   */
  shift(replId: string, offset: number): void {
    // +1: a replica requests the first byte that it lacks, and PSYNC offsets start at 1.
    const previous = { replId: this.replId, lastOffset: offset + 1 };
    this.renew(replId, [previous, ...this.previousIds].slice(0, MAX_PREVIOUS_IDS));
  }

  /** Reverts the last `shift`. The offset must not have changed since then. */
  unshift(): void {
    this.renew(this.replId2, this.previousIds.slice(1));
  }
}
