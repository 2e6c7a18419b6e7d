// Data on disk that cannot be loaded: how that is known, and told.
import { DiskError } from "../../io/disk.ts";
import { RdbError } from "../../rdb/reader.ts";
import { ReplyError } from "../../resp/errors.ts";
import { onOneLine } from "../../resp/words.ts";
import { StartError } from "../../io/serving/start-error.ts";

/** Whether an RDB is refused: by what it holds, for memory, or by the disk. Anything else is a fault of ours. */
export function isDataError(error: unknown): error is RdbError | ReplyError | DiskError {
  return error instanceof RdbError || error instanceof ReplyError || error instanceof DiskError;
}

/**
 * Returns the error for a data file that cannot be loaded.
 * @param location the file's path, and the position in the file if it is known
 * @param headline the phrase that Redis logs for this kind of failure
 */
export function cannotLoad(
  location: string,
  reason: string,
  headline = "Fatal error loading the DB from",
): StartError {
  return new StartError(onOneLine(`${headline} ${location}: ${reason}. The file was not modified`));
}
