// Data on disk that cannot be loaded: how that is known, and told.
import { DiskError } from "../../io/disk.ts";
import { RdbError } from "../../rdb/reader.ts";
import { ReplyError } from "../../resp/errors.ts";
import { onOneLine } from "../../resp/words.ts";
import { StartError } from "../config/start-error.ts";

/** Whether an RDB is refused: by what it holds, for memory, or by the disk. Anything else is a fault of ours. */
export function isRefusal(error: unknown): error is RdbError | ReplyError | DiskError {
  return error instanceof RdbError || error instanceof ReplyError || error instanceof DiskError;
}

/** @param what a file, and the place in it where that is known */
export function cannotLoad(what: string, reason: string): StartError {
  return new StartError(onOneLine(`cannot load ${what}: ${reason}; it is left as it is`));
}
