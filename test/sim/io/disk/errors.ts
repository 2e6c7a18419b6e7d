// Creates errors in the format of node:fs.
import { constants } from "node:os";

const DESCRIPTIONS = {
  EBADF: "bad file descriptor",
  EEXIST: "file already exists",
  EINVAL: "invalid argument",
  EIO: "i/o error",
  EISDIR: "illegal operation on a directory",
  ENOENT: "no such file or directory",
  ENOSPC: "no space left on device",
  ENOTDIR: "not a directory",
  ENOTEMPTY: "directory not empty",
  EXDEV: "cross-device link not permitted",
} as const;

export function systemError(code: keyof typeof DESCRIPTIONS, syscall: string, path?: string): Error {
  const error = new Error(
    `${code}: ${DESCRIPTIONS[code]}, ${syscall}${path === undefined ? "" : ` '${path}'`}`,
  );
  return Object.assign(
    error,
    { code, syscall, errno: -constants.errno[code] },
    path === undefined ? {} : { path },
  );
}
