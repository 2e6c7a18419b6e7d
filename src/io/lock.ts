// The exclusive lock of a file: flock(2), or a named pipe on Windows. It excludes other processes, threads and
// containers. It lasts until it is released or the process exits for any reason, and child processes do not inherit it.
import { attempt, listDirectory, problemOf, refusePipe } from "./disk.ts";
import { FaultDomain } from "./fault-domain.ts";
import { FILE_MODE, fs } from "./files/file-system.ts";
import { digest } from "./hash.ts";
import { essentialLibc, lastSystemError, missingLibcReason } from "./native.ts";
import { codeOf } from "./reason.ts";
import { builtin } from "./runtime.ts";

const LOCK_SHARED = 1;
const LOCK_EXCLUSIVE = 2;
const LOCK_NON_BLOCKING = 4;
const UNLOCK = 8;

const DESCRIPTORS = "/dev/fd";

/** `flock` fails with these codes when another process holds the lock. */
const HELD = new Set(["EAGAIN", "EWOULDBLOCK"]);
/** `flock` fails with these codes on a file system without locks, such as NFS without its lock service. */
const UNSUPPORTED = new Set(["ENOLCK", "ENOTSUP", "EOPNOTSUPP", "ENOSYS", "EINVAL"]);

/** The code of the error if the runtime or the file system has no locks. */
export const NO_LOCKS = "ENOLCK";

export interface FileLock {
  release(): void;
}

/**
 * Locks a file, creating it if necessary. Returns undefined if it is already locked. Throws the system error
 * on other failures.
 */
export function lockFile(path: string, files = fs): FileLock | undefined {
  refusePipe(path);
  using opening = new DisposableStack();
  const file = opening.adopt(files.openSync(path, "a", FILE_MODE), (opened) => files.closeSync(opened));
  if (files.kernel) {
    if (!files.kernel.tryLock(file)) return undefined;
  } else if (process.platform === "win32") {
    const pipe = listenOnPipe(files.realpathSync(path));
    if (!pipe.listening) return undefined;
    opening.defer(() => void pipe.close());
  } else {
    if (!tryFlock(file, LOCK_EXCLUSIVE)) return undefined;
    // A child that is between fork and exec shares the open file, so closing it would not be enough.
    opening.defer(() => void essentialLibc()!.flock(file, UNLOCK));
  }
  const held = opening.move();
  const domain = FaultDomain.current;
  const release = (): void => {
    held.dispose();
    domain?.disown(resource);
  };
  const resource = { abort: release };
  domain?.own(resource);
  return { release };
}

/** Returns true if a process has a flock on the file. Simultaneous calls do not affect each other. Throws the system error. */
export function hasFlock(path: string): boolean {
  using stack = new DisposableStack();
  const file = stack.adopt(fs.openSync(path, "r"), (opened) => fs.closeSync(opened));
  return !tryFlock(file, LOCK_SHARED);
}

/**
 * Releases the lock that discarded code of this process has on a file. `bun test --isolate` discards each test file, and
 * leaves its files open. Throws DiskError.
 */
export function releaseAbandonedLock(path: string): void {
  const library = essentialLibc();
  const identityOf = (name: string): string => {
    const { ino, ctimeMs } = attempt(name, () => fs.statSync(name));
    return `${ino} ${ctimeMs}`;
  };
  const wanted = identityOf(path);
  for (const file of library === undefined ? [] : listDirectory(DESCRIPTORS))
    problemOf(() => identityOf(`${DESCRIPTORS}/${file}`) === wanted && library!.flock(Number(file), UNLOCK));
}

function tryFlock(file: number, mode: number): boolean {
  const library = essentialLibc();
  if (library === undefined) throw noLocks(missingLibcReason());
  if (library.flock(file, mode | LOCK_NON_BLOCKING) === 0) return true;
  const error = lastSystemError();
  if (HELD.has(codeOf(error))) return false;
  if (!UNSUPPORTED.has(codeOf(error))) throw error;
  throw noLocks(`its file system has no locks (${codeOf(error)}): use a directory on another file system`);
}

const noLocks = (reason: string): Error =>
  Object.assign(new Error(`the file cannot be locked, because ${reason}`), { code: NO_LOCKS });

/** Only one server can listen on a pipe, and `listening` shows the result at once. File names ignore case on Windows. */
const listenOnPipe = (realPath: string) =>
  builtin("node:net")
    .createServer((socket) => socket.destroy())
    .on("error", () => {})
    // Without `exclusive`, the primary process of node:cluster would own the pipe.
    .listen({ path: `\\\\.\\pipe\\slotmesh-${digest("sha256", realPath.toLowerCase())}`, exclusive: true })
    .unref();
