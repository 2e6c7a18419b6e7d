// Classifies and formats the errors of loading a data file.
import { onOneLine } from "../../base/words.ts";
import { DiskError } from "../../io/disk.ts";
import { StartError } from "../../io/serving/start-error.ts";
import { RdbError, TOO_MUCH_DATA } from "../../rdb/errors.ts";
import { OUT_OF_MEMORY, ReplyError } from "../../resp/errors.ts";

/** True for bad content, lack of memory and disk errors. Any other error is a bug. */
export function isDataError(error: unknown): error is RdbError | ReplyError | DiskError {
  return error instanceof RdbError || error instanceof ReplyError || error instanceof DiskError;
}

export function describeDataError(error: Error): string {
  return error === OUT_OF_MEMORY ? `the RDB contains ${TOO_MUCH_DATA}` : error.message;
}

/**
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
