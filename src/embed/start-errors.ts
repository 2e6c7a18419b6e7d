// Converts the errors of a start to the StartError that the API documents.
import { causeOf } from "../client/errors.ts";
import { DiskError, pathAndReasonOf } from "../io/disk.ts";
import { StartError } from "../io/serving/start-error.ts";
import { ArgumentError } from "./validation/values.ts";

/** Reports an invalid option or an unusable path as a StartError. */
export function rethrowAsStartError(error: unknown): never {
  if (error instanceof ArgumentError) throw new StartError(error.message);
  return rethrowWithPath(causeOf(error));
}

/** Rethrows a DiskError as a StartError whose message includes the path, and any other error unchanged. */
export function rethrowWithPath(error: unknown): never {
  throw error instanceof DiskError ? new StartError(`cannot use ${pathAndReasonOf(error)}`) : error;
}
