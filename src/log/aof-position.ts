// The AOF annotation `#REPL:replId:offset` of formats up to 7, which gives a master's replication offset at the end of
// its own line. A command has the same length in the AOF and in the replication stream, so the commands after the
// annotation continue the count. After a torn write, the count can be off by a few bytes, so it must not be used for a
// partial resync.

/** A place in a replication history. */
export interface StreamPosition {
  readonly replId: string;
  /** The number of bytes before this point, as in `master_repl_offset`. */
  readonly offset: number;
}

/**
 * Excludes another annotation from the count. A replica writes no positions, so its timestamps would add up.
 * @param origin the position of the file's byte 0
 */
export function skipAnnotation(origin: StreamPosition, lineBytes: number): StreamPosition {
  return { replId: origin.replId, offset: origin.offset - lineBytes };
}

/** @param annotation the text between `#` and the line feed */
export function parsePosition(annotation: string): StreamPosition | undefined {
  const match = /^REPL:([0-9a-f]{40}):(\d{1,15})\r$/.exec(annotation);
  return match === null ? undefined : { replId: match[1]!, offset: Number(match[2]) };
}
