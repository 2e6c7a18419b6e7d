// Reads a text file that people edit.
import { findEncodingProblem, withoutByteOrderMark } from "../../base/file-encoding.ts";
import { DiskError, readByteText } from "../disk.ts";

/** Returns a byte string without the byte order mark. Throws DiskError, also for an encoding that would be misread. */
export function readEditedFile(path: string, read = readByteText): string {
  const content = read(path);
  const problem = findEncodingProblem(content);
  if (problem !== undefined) throw new DiskError(path, problem);
  return withoutByteOrderMark(content);
}
