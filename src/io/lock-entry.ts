// An entry is a file in a lock's folder that stands for a running process, which has a flock on it (lock.ts). So no timeout
// decides: a frozen process keeps its entry, a killed one loses it, and a copy of the file has no lock.
//
// The process also listens on a socket in /tmp that has the entry's name. The socket wakes the waiting processes, and
// reveals a process whose directory was deleted. The lock works without it. On Windows, the socket is a pipe, and is the lock.
import { Buffer } from "node:buffer";
import * as nodeFs from "node:fs";
import type { Server, Socket } from "node:net";
import { basename, dirname, join } from "node:path";
import {
  attempt,
  DiskError,
  exists,
  listDirectory,
  problemOf,
  readBeforeRewrite,
  remove,
  setMode,
} from "./disk.ts";
import { fs } from "./files/file-system.ts";
import { writePrivateFile } from "./files/private-file.ts";
import { type FileLock, hasFlock, lockFile, releaseAbandonedLock } from "./lock.ts";
import { randomHex } from "./random.ts";
import { codeOf, reasonOf } from "./reason.ts";
import { builtin, isPermitted, runtimeName } from "./runtime.ts";
import { startTimeout } from "./time/real-time.ts";

/**
 * PURPOSE-PID-NETWORK-ID.ref. The ID has 6 random digits, 6 for a hash of the folder's path, then 1 if the process has a flock
 * on the entry, and then the inode of the folder's parent. Where the previous release has no flock, it writes a 0, or makes
 * the socket itself the entry, with the ending `.sock`.
 */
const NAME = /^([a-z.]+)-(\d+)-(\d+)-([\da-f]{12})([01])([\da-f]*)\.(?:sock|ref)$/;
const IS_WINDOWS = process.platform === "win32";
const SOCKET_PREFIX = "slotmesh-";
const MAX_SOCKET_PATH_BYTES = 107;
const NETWORK_NAMESPACE = "/proc/self/ns/net";
const UNKNOWN_NETWORK = "0";
/** Delay before another attempt, if the process runs but accepts no connection, for example with a full backlog. */
const RETRY_MS = 100;

/** The entries that this copy of the module has created, and not yet released. */
const created = new Set<string>();

export interface OwnEntry {
  readonly path: string;
  release(): void;
}

/** The entry of a process that is running. */
export interface LiveEntry {
  readonly path: string;
  readonly purpose: string;
  readonly processId: number;
  /** True if the process has another loopback interface, as in another container. */
  readonly isInOtherNetwork: boolean;
  /** False if the process's socket is out of reach. `released` is then only a short delay. */
  readonly isWatched: boolean;
  /** Resolves when the process may have released the entry. */
  readonly released: Promise<void>;
  stopWatching(): void;
}

interface Watch extends Pick<LiveEntry, "isWatched" | "released" | "stopWatching"> {
  /** Resolves if the process sends a byte, which means that it finds its entry in place. */
  readonly confirmed: Promise<true>;
}

interface NameParts {
  readonly purpose: string;
  readonly processId: number;
  readonly network: string;
  /** The random digits and the hash. */
  readonly id: string;
  readonly usesFlock: boolean;
  readonly inode: string;
}

function partsOf(entry: string): NameParts {
  const [, purpose = "", processId, network = "", id = "", flock, inode = ""] = NAME.exec(basename(entry))!;
  return { purpose, processId: Number(processId), network, id, usesFlock: flock === "1", inode };
}

const isSocketEntry = (path: string): boolean => path.endsWith(".sock");

export const entriesIn = (folder: string): string[] =>
  listDirectory(folder)
    .filter((name) => NAME.test(name))
    .map((name) => join(folder, name));

export const purposeOf = (entry: string): string => partsOf(entry).purpose;

/** Returns true if this process has created the entry, or another process with the same ID. */
export const isOwnEntry = (entry: string): boolean =>
  basename(entry).startsWith(`${purposeOf(entry)}-${process.pid}-${networkId()}-`);

/** Creates an entry, which does not keep the process alive. Rejects with a DiskError. */
export async function createEntry(folder: string, purpose: string): Promise<OwnEntry> {
  const id = `${randomHex(3)}${hashOf(folder)}${Number(!IS_WINDOWS)}${parentInodeOf(folder)}`;
  const path = join(folder, `${purpose}-${process.pid}-${networkId()}-${id}.ref`);
  using stack = new DisposableStack();
  if (IS_WINDOWS) stack.defer(await listen(path));
  else if (canUseTmp()) stack.defer(await listen(path).catch(() => () => {}));
  stack.defer(() => void created.delete(path));
  created.add(path);
  stack.adopt(writeEntry(path), (lock) => {
    removeEntry(path);
    lock?.release();
  });
  const held = stack.move();
  return { path, release: () => held.dispose() };
}

const canUseTmp = (): boolean =>
  isPermitted({ name: "read", path: "/tmp" }) && isPermitted({ name: "write", path: "/tmp" });

const hashOf = (path: string): string =>
  Buffer.from(path)
    .reduce((hash, byte) => (hash * 257 + byte) % 0xff_fffd, 0)
    .toString(16)
    .padStart(6, "0");

const parentInodeOf = (folder: string): string =>
  attempt(folder, () => fs.statSync(dirname(folder)).ino).toString(16);

const isAtOriginalPath = (entry: string): boolean => partsOf(entry).id.slice(6) === hashOf(dirname(entry));

/** Returns true if another program has copied the entry from another directory. Its socket belongs to the original. */
function isCopy(entry: string): boolean {
  const { inode } = partsOf(entry);
  const actual = parentInodeOf(dirname(entry));
  return inode !== "" && inode !== actual && orElse(() => readBeforeRewrite(entry), "") !== actual;
}

const isInPlace = (entry: string): boolean => orElse(() => exists(entry) && !isCopy(entry), false);

/** Returns `fallback` if `read` throws DiskError. */
function orElse<T>(read: () => T, fallback: T): T {
  let value = fallback;
  problemOf(() => (value = read()));
  return value;
}

/** Resolves to a function that closes the socket. Rejects with a DiskError. */
async function listen(path: string): Promise<() => void> {
  const watchers = new Set<Socket>();
  const onWatcher = (socket: Socket): void => {
    watchers.add(socket);
    void untilClosed(socket).then(() => watchers.delete(socket));
    if (isInPlace(path)) socket.write("+");
  };
  const server = await withAddress<Server>(path, (address, resolve, reject) => {
    const opened = builtin("node:net").createServer(onWatcher).on("error", reject);
    // Without `exclusive`, the primary process of node:cluster would own the socket.
    opened.listen({ path: address, exclusive: true }, () => resolve(opened.unref()));
  });
  if (!IS_WINDOWS) problemOf(() => setMode(socketOf(path), 0o600));
  return () => {
    server.close();
    for (const socket of watchers) socket.destroy();
  };
}

/**
 * Creates and locks the file of an entry. If a copy has replaced the directory, the file contains the new inode. Throws
 * DiskError.
 */
export function writeEntry(path: string): FileLock | undefined {
  const actual = parentInodeOf(dirname(path));
  // The file gets its name only once it is locked, or another process could find it stale.
  const draft = `${path}.tmp`;
  writePrivateFile(draft, partsOf(path).inode === actual ? "" : actual);
  using onFailure = new DisposableStack();
  onFailure.defer(() => void problemOf(() => remove(draft)));
  // The file system of a node's worker thread opens no file while the entry is missing.
  const lock = IS_WINDOWS ? undefined : attempt(dirname(path), () => lockFile(draft, nodeFs));
  onFailure.defer(() => lock?.release());
  attempt(path, () => nodeFs.renameSync(draft, path));
  onFailure.move();
  return lock;
}

/** Resolves to the first entry whose process is running. Rejects with a DiskError. */
export async function findLiveEntry(entries: readonly string[]): Promise<LiveEntry | undefined> {
  for (const path of entries) {
    if (isCopy(path)) continue;
    const { purpose, processId, network, usesFlock } = partsOf(path);
    const own = networkId();
    const isInOtherNetwork = network !== own && network !== UNKNOWN_NETWORK && own !== UNKNOWN_NETWORK;
    const watch = await (usesFlock ? watchFlock(path) : watchSocket(path));
    if (watch !== undefined) return { path, purpose, processId, isInOtherNetwork, ...watch };
  }
  return undefined;
}

/**
 * Resolves to the ID of a running process whose entry another program has deleted, or replaced with a copy. Rejects with a
 * DiskError.
 */
export async function findDisplacedProcess(folder: string, purpose: string): Promise<number | undefined> {
  for (const entry of entriesOfSockets(folder)) {
    if (purposeOf(entry) !== purpose || isInPlace(entry)) continue;
    const watch = await watchSocket(entry);
    if (watch === undefined) continue;
    // In another container, the same path can lead to another volume, where the entry is in place.
    const isConfirmed = await Promise.race([watch.confirmed, retryLater().released]);
    watch.stopWatching();
    if (isConfirmed !== true) return partsOf(entry).processId;
  }
  return undefined;
}

/** Returns the entries that belong to the sockets in /tmp which the folder's owner has created for its path. */
function entriesOfSockets(folder: string): string[] {
  const userOf = (path: string): number => attempt(path, () => fs.statSync(path).uid);
  return orElse(() => (canUseTmp() ? listDirectory("/tmp") : []), [])
    .filter((name) => name.startsWith(SOCKET_PREFIX))
    .map((name) => join(folder, `${name.slice(SOCKET_PREFIX.length)}.ref`))
    .filter((entry) => NAME.test(basename(entry)) && isAtOriginalPath(entry))
    .filter((entry) => orElse(() => userOf(namedSocketOf(entry)) === userOf(folder), false));
}

/** Resolves to undefined if no process listens on the entry's socket. */
async function watchSocket(entry: string): Promise<Watch | undefined> {
  try {
    return await withAddress(entry, (path, resolve, reject) => {
      const socket = builtin("node:net").createConnection(path);
      socket.on("error", reject);
      socket.once("connect", () =>
        resolve({
          isWatched: true,
          confirmed: new Promise((confirm) => socket.once("data", () => confirm(true))),
          released: untilClosed(socket),
          stopWatching: () => void socket.destroy(),
        }),
      );
    });
  } catch (error) {
    if (["ECONNREFUSED", "ENOENT", "ENOTSOCK"].includes(codeOf(error))) return undefined;
    if (!["EAGAIN", "ECONNRESET", "EBUSY", "ETIMEDOUT"].includes(codeOf(error))) throw error;
    return retryLater();
  }
}

/** Resolves to undefined if no process has a flock on the entry. */
async function watchFlock(entry: string): Promise<Watch | undefined> {
  if (!isLocked(entry)) return undefined;
  const watch = await watchSocket(entry).catch(() => undefined);
  if (watch !== undefined) return watch;
  // When Bun discards a program, it closes the sockets, but leaves the flock in this process.
  if (
    runtimeName === "Bun" &&
    isOwnEntry(entry) &&
    !created.has(entry) &&
    builtin("node:worker_threads").isMainThread
  )
    problemOf(() => releaseAbandonedLock(entry));
  return isLocked(entry) ? retryLater() : undefined;
}

function isLocked(entry: string): boolean {
  try {
    return hasFlock(entry);
  } catch (error) {
    if (codeOf(error) === "ENOENT") return false;
    throw new DiskError(entry, reasonOf(error), codeOf(error));
  }
}

const retryLater = (): Watch => ({
  isWatched: false,
  confirmed: new Promise(() => {}),
  released: new Promise((resolve) => startTimeout(resolve, RETRY_MS).unref()),
  stopWatching: () => {},
});

const untilClosed = (socket: Socket): Promise<void> =>
  new Promise((resolve) => {
    socket.on("error", () => {}).on("close", () => resolve());
    socket.resume().unref();
  });

/** Calls `open` with the address of an entry's socket. Rejects with a DiskError. */
async function withAddress<T>(
  entry: string,
  open: (address: string, resolve: (opened: T) => void, reject: (error: Error) => void) => void,
): Promise<T> {
  const path = socketOf(entry);
  let folder: number | undefined;
  try {
    if (Buffer.byteLength(path) > MAX_SOCKET_PATH_BYTES) folder = fs.openSync(dirname(path), "r");
    const address = folder === undefined ? path : `/proc/self/fd/${folder}/${basename(path)}`;
    return await new Promise((resolve, reject) => open(address, resolve, reject));
  } catch (error) {
    throw new DiskError(entry, reasonOf(error), codeOf(error));
  } finally {
    if (folder !== undefined) fs.closeSync(folder);
  }
}

const socketOf = (entry: string): string => (isSocketEntry(entry) ? entry : namedSocketOf(entry));

/** Does not use TMPDIR, which may differ between the processes. */
const namedSocketOf = (entry: string): string =>
  `${IS_WINDOWS ? "\\\\.\\pipe\\" : "/tmp/"}${SOCKET_PREFIX}${basename(entry, ".ref")}`;

/** Deletes the entry of a process that has exited. The socket of a copied entry belongs to the original. */
export function removeStaleEntry(entry: string): void {
  problemOf(() => (isCopy(entry) || !isAtOriginalPath(entry) ? remove(entry) : removeEntry(entry)));
}

/** Deletes an entry and its socket. Ignores errors. */
export function removeEntry(entry: string): void {
  problemOf(() => remove(entry));
  if (!isSocketEntry(entry) && !IS_WINDOWS) problemOf(() => remove(namedSocketOf(entry)));
}

function networkId(): string {
  try {
    if (!isPermitted({ name: "read", path: NETWORK_NAMESPACE })) return UNKNOWN_NETWORK;
    return /\d+/.exec(nodeFs.readlinkSync(NETWORK_NAMESPACE))?.[0] ?? UNKNOWN_NETWORK;
  } catch {
    return UNKNOWN_NETWORK; // a system without /proc
  }
}
