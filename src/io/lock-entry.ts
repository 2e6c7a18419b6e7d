// An entry is a file in a lock's folder that stands for a running process. The process listens on a socket, so no
// timeout decides: the kernel accepts connections for a frozen process, and refuses them once the process has exited.
//
// The entry is an empty file with the name of that socket, because tools such as `fs.cp` fail on a directory that
// contains a socket. The socket is in /tmp, or is a Windows pipe. A file in /tmp can be deleted, and macOS refuses
// connections while its backlog is full. The node's port is the second guard in both cases.
//
// On Linux, the process also has a flock on the entry, for containers and services that have another /tmp. If flock or
// /tmp is unavailable, the entry is the socket itself.
import { Buffer } from "node:buffer";
import { readlinkSync } from "node:fs";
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
import { type FileLock, isFileLocked, lockFile, releaseAbandonedLock } from "./lock.ts";
import { essentialLibc } from "./native.ts";
import { randomHex } from "./random.ts";
import { codeOf, reasonOf } from "./reason.ts";
import { builtin, isDenoBefore, isPermitted, runtimeName } from "./runtime.ts";
import { startTimeout } from "./time/real-time.ts";
import { sendUnixDatagram } from "./unix-datagram.ts";

/**
 * PURPOSE-PID-NETWORK-ID, followed by `.sock` for a socket or `.ref` for a file that names one. The ID has 6 random
 * digits, 6 for a hash of the folder's path, then 1 if the process has a flock on the entry, and then the inode of the
 * folder's parent. The IDs of 0.4.0 have only 12 random digits.
 */
const NAME = /^([a-z.]+)-(\d+)-(\d+)-([\da-f]{1,12})([01])?([\da-f]*)\.(?:sock|ref)$/;
const SOCKET_PREFIX = "slotmesh-";
const MAX_SOCKET_PATH_BYTES = 107;
const NETWORK_NAMESPACE = "/proc/self/ns/net";
const UNKNOWN_NETWORK = "0";
/** Delay before another attempt, if the process runs but accepts no connection, for example with a full backlog. */
const RETRY_MS = 100;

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
  readonly hasFlock: boolean;
  readonly inode: string;
}

function partsOf(entry: string): NameParts {
  const [, purpose = "", processId, network = "", id = "", flock, inode = ""] = NAME.exec(basename(entry))!;
  return { purpose, processId: Number(processId), network, id, hasFlock: flock === "1", inode };
}

/** Returns true if the folder contains the socket of this entry, and not only its name. */
export const isSocketEntry = (path: string): boolean => path.endsWith(".sock");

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
  const create = (kind: "sock" | "ref", hasFlock = false): Promise<OwnEntry> => {
    const id = `${randomHex(3)}${hashOf(folder)}${Number(hasFlock)}${parentInodeOf(folder)}`;
    return announce(join(folder, `${purpose}-${process.pid}-${networkId()}-${id}.${kind}`), hasFlock);
  };
  if (process.platform !== "linux") return await create("ref");
  return (
    (canUseTmp() ? await create("ref", true).catch(ignoreSystemError) : undefined) ??
    (await create("sock").catch(ignoreSystemError)) ??
    (await create("ref")) // a file system without sockets
  );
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
  const { inode, hasFlock } = partsOf(entry);
  if (inode === "") return false;
  const actual = parentInodeOf(dirname(entry));
  if (inode !== actual && orElse(() => readBeforeRewrite(entry), "") !== actual) return true;
  if (!hasFlock || isAtOriginalPath(entry)) return false;
  // A snapshot of a file system has the same inode numbers. Unlike a second mount, it does not have the flock.
  return orElse(() => attempt(entry, () => isFileLocked(entry)), undefined) === false;
}

const isInPlace = (entry: string): boolean => orElse(() => exists(entry) && !isCopy(entry), false);

/** Returns `fallback` if `read` throws DiskError. */
function orElse<T>(read: () => T, fallback: T): T {
  let value = fallback;
  problemOf(() => (value = read()));
  return value;
}

async function announce(path: string, needsFlock: boolean): Promise<OwnEntry> {
  const watchers = new Set<Socket>();
  const onWatcher = (socket: Socket): void => {
    watchers.add(socket);
    void untilClosed(socket).then(() => watchers.delete(socket));
    if (isInPlace(path)) socket.write("+");
  };
  const server = await withAddress<Server>(path, (address, resolve, reject) => {
    const created = builtin("node:net").createServer(onWatcher).on("error", reject);
    // Without `exclusive`, the primary process of node:cluster would own the socket.
    created.listen({ path: address, exclusive: true }, () => resolve(created.unref()));
  });
  let flock: FileLock | undefined;
  const release = (): void => {
    removeEntry(path);
    flock?.release();
    server.close();
    for (const socket of watchers) socket.destroy();
  };
  try {
    if (process.platform !== "win32") problemOf(() => setMode(socketOf(path), 0o600));
    if (!isSocketEntry(path)) flock = writeEntry(path);
    if (needsFlock && flock?.isExclusive !== true)
      throw new DiskError(path, "flock is unavailable", "ENOLCK");
  } catch (error) {
    release();
    throw error;
  }
  return { path, release };
}

/**
 * Creates the file of an entry that names a socket. If a copy has replaced the directory, the file contains the new
 * inode. Returns the flock, if the entry has one. Throws DiskError.
 */
export function writeEntry(path: string): FileLock | undefined {
  const { hasFlock, inode } = partsOf(path);
  const actual = parentInodeOf(dirname(path));
  writePrivateFile(path, inode === actual ? "" : actual);
  return hasFlock ? attempt(path, () => lockFile(path)) : undefined;
}

/** Rethrows an error without a system's code, such as a missing permission of Deno. */
function ignoreSystemError(error: unknown): undefined {
  if (codeOf(error) === "") throw error;
}

/** Resolves to the first entry whose process is running. Rejects with a DiskError. */
export async function findLiveEntry(entries: readonly string[]): Promise<LiveEntry | undefined> {
  for (const path of entries) {
    if (isCopy(path)) continue;
    const { purpose, processId, network, hasFlock } = partsOf(path);
    const own = networkId();
    const isInOtherNetwork = network !== own && network !== UNKNOWN_NETWORK && own !== UNKNOWN_NETWORK;
    const watch = (await watchSocket(path)) ?? (hasFlock ? watchFlock(path, isInOtherNetwork) : undefined);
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
      socket.on("error", (error) => reject(withBacklogCode(error, path)));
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

function watchFlock(entry: string, isInOtherNetwork: boolean): Watch | undefined {
  // A runtime that discards a program closes its sockets, but may leave its flock in this process.
  if (isOwnEntry(entry)) problemOf(() => releaseAbandonedLock(entry));
  const isLocked = exists(entry) && attempt(entry, () => isFileLocked(entry));
  if (isLocked === undefined && isInOtherNetwork)
    throw new DiskError(
      entry,
      "a process of another container has created it, and this system has no flock to check that process: " +
        "stop that container, and delete this file",
    );
  return isLocked === true ? retryLater() : undefined;
}

const retryLater = (): Watch => ({
  isWatched: false,
  confirmed: new Promise(() => {}),
  released: new Promise((resolve) => startTimeout(resolve, RETRY_MS).unref()),
  stopWatching: () => {},
});

/**
 * Bun reports the full backlog of a frozen process as ECONNREFUSED. A datagram shows the difference: it fails with
 * EPROTOTYPE as long as the socket is open.
 */
function withBacklogCode(error: Error, address: string): Error {
  const libc = runtimeName === "Bun" && process.platform === "linux" ? essentialLibc() : undefined;
  const isOpen = libc !== undefined && codeOf(sendUnixDatagram(libc, address, "?")) === "EPROTOTYPE";
  return isOpen ? Object.assign(new Error(error.message), { code: "EAGAIN" }) : error;
}

const untilClosed = (socket: Socket): Promise<void> =>
  new Promise((resolve) => {
    socket.on("error", () => {}).on("close", () => resolve());
    socket.resume().unref();
    if (isDenoBefore("2.7")) unrefDenoConnection(socket);
  });

/** These versions ignore `unref` on a Unix socket of node:net, but not on the Deno connection behind it. */
function unrefDenoConnection(socket: Socket): void {
  const handle = (Reflect.get(socket, "_handle") ?? {}) as Record<symbol, { unref?(): void } | undefined>;
  const key = Object.getOwnPropertySymbols(handle).find(
    ({ description }) => description === "kStreamBaseField",
  );
  if (key !== undefined) handle[key]?.unref?.();
}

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
  `${process.platform === "win32" ? "\\\\.\\pipe\\" : "/tmp/"}${SOCKET_PREFIX}${basename(entry, ".ref")}`;

/** Deletes the entry of a process that has exited. */
export function removeStaleEntry(entry: string): void {
  problemOf(() => (isCopy(entry) ? remove(entry) : removeEntry(entry)));
}

/** Deletes an entry and its socket. Ignores errors. */
export function removeEntry(entry: string): void {
  problemOf(() => remove(entry));
  if (!isSocketEntry(entry) && process.platform !== "win32") problemOf(() => remove(namedSocketOf(entry)));
}

function networkId(): string {
  try {
    if (!isPermitted({ name: "read", path: NETWORK_NAMESPACE })) return UNKNOWN_NETWORK;
    return /\d+/.exec(readlinkSync(NETWORK_NAMESPACE))?.[0] ?? UNKNOWN_NETWORK;
  } catch {
    return UNKNOWN_NETWORK; // a system without /proc
  }
}
