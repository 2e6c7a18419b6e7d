// An exclusive file lock between processes (flock). It is held until it is released or the process exits for
// any reason.
import { attempt, listDirectory, problemOf, refusePipe } from "./disk.ts";
import { FaultDomain } from "./fault-domain.ts";
import { essentialLibc, lastSystemError, libc } from "./native.ts";
import { codeOf } from "./reason.ts";
import { builtin, isDenoBefore, isPermitted, runtimeName } from "./runtime.ts";
import { FILE_MODE, fs } from "./files/file-system.ts";

const LOCK_SHARED = 1;
const LOCK_EXCLUSIVE = 2;
const LOCK_NON_BLOCKING = 4;
const UNLOCK = 8;
const READ_AND_WRITE = 2;
/** O_CLOEXEC, so that child processes do not inherit the lock. */
const CLOSE_ON_EXEC = process.platform === "linux" ? 0o2000000 : 0x1000000;

const DESCRIPTORS = "/dev/fd";

/** `flock` fails with these codes when another process holds the lock. */
const HELD = new Set(["EAGAIN", "EWOULDBLOCK"]);
/** `flock` fails with these codes on a file system without locks, such as NFS without its lock service. */
const UNSUPPORTED = new Set(["ENOLCK", "ENOTSUP", "EOPNOTSUPP", "ENOSYS", "EINVAL"]);

type Outcome = "locked" | "taken" | "impossible";

export interface FileLock {
  /** False if file locking is unavailable, so another process may be using the file too. */
  readonly isExclusive: boolean;
  release(): void;
}

/**
 * Locks a file, creating it if necessary. Returns undefined if it is already locked. Throws the system error
 * on other failures.
 */
export function lockFile(path: string): FileLock | undefined {
  refusePipe(path);
  const first = lockWith(libc, path);
  // If runtime tricks are off and flock(1) is missing, as on macOS, only libc can protect the file.
  if (libc !== undefined || first?.isExclusive !== false || essentialLibc() === undefined) return first;
  first.release();
  return lockWith(essentialLibc(), path);
}

/**
 * Returns true if a process has locked the file, or undefined if file locking is unavailable. Simultaneous calls do not
 * affect each other. Throws the system error on other failures.
 */
export function isFileLocked(path: string): boolean | undefined {
  const library = essentialLibc();
  const { file, close } = open(library, path, "r");
  try {
    const outcome = lock(library, file, LOCK_SHARED);
    return outcome === "impossible" ? undefined : outcome === "taken";
  } finally {
    close();
  }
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

function lockWith(library: typeof libc, path: string): FileLock | undefined {
  const { file, close } = open(library, path, "a");
  let outcome: Outcome;
  try {
    outcome = lock(library, file, LOCK_EXCLUSIVE);
  } catch (error) {
    close();
    throw error;
  }
  if (outcome === "taken") {
    close();
    return undefined;
  }
  const domain = FaultDomain.current;
  let isHeld = true;
  const release = (): void => {
    if (isHeld) close(); // close only once: the descriptor may have been reused
    isHeld = false;
    domain?.disown(resource);
  };
  const resource = { abort: release };
  domain?.own(resource);
  return { isExclusive: outcome === "locked", release };
}

/**
 * Deno should own the file, because it then releases the lock when `--watch` restarts the program. But before version
 * 2.7, its file numbers were not the system's descriptors.
 */
function open(
  library: typeof libc,
  path: string,
  flags: "a" | "r",
): { readonly file: number; close(): void } {
  const file = fs.openSync(path, flags, FILE_MODE); // throws a descriptive error on failure
  const isRuntimeFile =
    library === undefined || fs.kernel || (runtimeName === "Deno" && !isDenoBefore("2.7"));
  if (isRuntimeFile) return { file, close: () => fs.closeSync(file) };
  fs.closeSync(file);
  const { close } = library;
  const same = library.open(new TextEncoder().encode(`${path}\0`), READ_AND_WRITE | CLOSE_ON_EXEC);
  if (same < 0) throw lastSystemError();
  return { file: same, close: () => void close(same) };
}

function lock(library: typeof libc, file: number, mode: number): Outcome {
  if (fs.kernel) return fs.kernel.tryLock(file) ? "locked" : "taken";
  if (library === undefined) return lockInChild(file, mode);
  if (library.flock(file, mode | LOCK_NON_BLOCKING) === 0) return "locked";
  const error = lastSystemError();
  if (HELD.has(codeOf(error))) return "taken";
  if (UNSUPPORTED.has(codeOf(error))) return "impossible";
  throw error;
}

/**
 * Takes the lock by running flock(1) in a child process. The lock belongs to the open file, which the child
 * shares with this process, so the lock remains after the child exits.
 */
function lockInChild(file: number, mode: number): Outcome {
  if (process.platform === "win32" || !isPermitted({ name: "run", command: "flock" })) return "impossible";
  const run = (errors: "ignore" | "pipe") =>
    builtin("node:child_process").spawnSync("flock", [...(mode === LOCK_SHARED ? ["-s"] : []), "-n", "3"], {
      stdio: ["ignore", "ignore", errors, file],
    });
  if (run("ignore").status === 0) return "locked"; // a pipe is a socket pair, which a sandbox may forbid
  const { status, stderr } = run("pipe");
  if (status === 0) return "locked";
  // BusyBox's flock exits with 1 for every error. Only the lack of an error message shows that another
  // process holds the lock.
  return status === 1 && !String(stderr).includes("flock:") ? "taken" : "impossible";
}
