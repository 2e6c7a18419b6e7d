// Converts exceptions to messages for operators: the standard `strerror` text for known system error codes,
// otherwise the exception's own message.

const WORDS: Readonly<Record<string, string>> = {
  ENOENT: "No such file or directory",
  EACCES: "Permission denied",
  EISDIR: "Is a directory",
  ENOTDIR: "Not a directory",
  ELOOP: "Too many levels of symbolic links",
  ENAMETOOLONG: "File name too long",
  EPERM: "Operation not permitted",
  EBADF: "Bad file descriptor",
  EBUSY: "Device or resource busy",
  EIO: "Input/output error",
  EEXIST: "File exists",
  EFBIG: "File too large",
  EINVAL: "Invalid argument",
  EXDEV: "Invalid cross-device link",
  EMFILE: "Too many open files",
  ENOSPC: "No space left on device",
  EDQUOT: "Disk quota exceeded",
  ENFILE: "Too many open files in system",
  EROFS: "Read-only file system",
  ECONNREFUSED: "Connection refused",
  EADDRINUSE: "Address already in use",
  EADDRNOTAVAIL: "Cannot assign requested address",
};

/** Returns the system error code, such as `EADDRINUSE`, or an empty string if there is none. */
export function codeOf(error: unknown): string {
  // Do not use `instanceof`: some test runners use a separate realm, so the runtime's errors have a different
  // Error class.
  return typeof error === "object" && error !== null && "code" in error ? String(error.code) : "";
}

export function reasonOf(error: unknown): string {
  return WORDS[codeOf(error)] ?? (Error.isError(error) ? error.message : String(error));
}
