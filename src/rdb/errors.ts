// The errors of reading an RDB.
import { byteText } from "../base/byte-text.ts";
import { quoteIfNeeded } from "../base/words.ts";

/** The input is corrupt or truncated, or contains data that this server does not support. */
export class RdbError extends Error {
  constructor(text: string) {
    super(text);
    this.name = "RdbError";
  }
}

/** The input may be intact, but slotmesh cannot store it. Fetching the same data again does not help. */
export class UnsupportedDataError extends RdbError {}

/** Unsupported data that `slotmesh restore` can read or leave out. */
export class SkippableDataError extends UnsupportedDataError {}

/** Formats a key for an error message: escaped, and truncated to 100 bytes. */
export const keyText = (key: Uint8Array): string =>
  quoteIfNeeded(byteText(key, 0, Math.min(key.length, 100)));

export const corruptValue = (key: Uint8Array): RdbError =>
  new RdbError(`the value of key ${keyText(key)} is corrupt`);

/** Returns the end of an error message, such as "k: slotmesh does not support an array". */
export const unsupportedText = (key: Uint8Array, what: string): string =>
  `${keyText(key)}: slotmesh does not support ${what}`;

/** A value of a supported type that exceeds a limit. */
export class UnsupportedValueError extends SkippableDataError {
  constructor(
    key: Uint8Array,
    readonly description: string,
  ) {
    super(`cannot load key ${unsupportedText(key, description)}`);
  }
}

/** Returns the error for a value that the engine has refused (see `RefuseValue`). */
export const refusedValue = (key: Uint8Array, unsupported: string | undefined): RdbError =>
  unsupported === undefined ? corruptValue(key) : new UnsupportedValueError(key, unsupported);

/** Describes the content of a file or a replication stream that ran out of memory. `maxmemory` plays no part. */
export const TOO_MUCH_DATA =
  "more data than fits in this node's memory (the limit is memory-ceiling, at most 4 GiB: " +
  "raise it if it is lower, or spread the data over several masters)";

/** Advice for a cluster member that finds a database other than 0 in a file or a stream. */
export const OTHER_DATABASES_HINT =
  "other databases need a solo node or 'cluster-enabled no', or else 'cluster-pinned-databases yes'";
