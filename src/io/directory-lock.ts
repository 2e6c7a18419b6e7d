// An exclusive lock between the processes of one machine. Unlike lock.ts, it needs no flock, and it notifies the
// processes that wait for it.
//
// A candidate listens on a socket with a unique name in the lock's folder, and then connects to all other sockets
// there. It owns the lock if none accepts. Of two candidates, the later one always finds the earlier one. No timeout
// decides: the kernel accepts connections for a frozen process, and refuses them once the process has exited.
//
// On Linux, the folder contains the socket itself, which containers with that folder can reach. On other systems, and
// on a file system without sockets, an empty file has the name of a socket in /tmp or of a Windows pipe. That socket can
// be deleted, and macOS refuses connections while its backlog is full. The node's port is the second guard in both cases.
import { Buffer } from "node:buffer";
import { readlinkSync } from "node:fs";
import type { Server, Socket } from "node:net";
import { basename, dirname, join } from "node:path";
import { attempt, DiskError, exists, listDirectory, problemOf, remove, setMode } from "./disk.ts";
import { fs } from "./files/file-system.ts";
import { writePrivateFile } from "./files/private-file.ts";
import { makePrivateDirectory } from "./files/private-output.ts";
import { essentialLibc } from "./native.ts";
import { randomHex } from "./random.ts";
import { codeOf, reasonOf } from "./reason.ts";
import { builtin, isPermitted, runtimeName } from "./runtime.ts";
import { startTimeout } from "./time/real-time.ts";
import { sendUnixDatagram } from "./unix-datagram.ts";

/** PURPOSE-PID-NETWORK-RANDOM, followed by `.sock` for a socket or `.ref` for a file that names one. */
const ENTRY = /^([a-z]+)-(\d+)-(\d+)-[\da-f]+\.(?:sock|ref)$/;
const MAX_SOCKET_PATH_BYTES = 107;
const NETWORK_NAMESPACE = "/proc/self/ns/net";
const UNKNOWN_NETWORK = "0";
/** Delay before another attempt, if a connection has failed for a transient reason, such as a full backlog. */
const RETRY_MS = 100;

export interface OwnedLock {
  readonly kind: "owned";
  /** This process's entry in the folder. The lock is lost if the entry is deleted. */
  readonly path: string;
  /** Deletes the entries of processes that have exited. */
  removeStaleEntries(): void;
  release(): void;
}

/** The owner of the lock, or a competing candidate. */
export interface TakenLock {
  readonly kind: "taken";
  readonly path: string;
  readonly purpose: string;
  readonly processId: number;
  /** True if the process has another loopback interface, as in another container. */
  readonly isInOtherNetwork: boolean;
  /** Resolves when another attempt may succeed. */
  readonly released: Promise<void>;
  stopWatching(): void;
}

/**
 * Makes one attempt to take the lock. Simultaneous attempts can all fail, so retry after a random delay. Neither
 * result keeps the process alive. Rejects with a DiskError.
 * @param purpose a word in lower case, which other candidates can read
 */
export async function lockDirectory(folder: string, purpose: string): Promise<OwnedLock | TakenLock> {
  for (;;) {
    makePrivateDirectory(folder);
    const owner = await findListening(entriesIn(folder));
    if (owner !== undefined) return owner;
    const { path, release } = await announce(
      join(folder, [purpose, process.pid, networkId(), randomHex(6)].join("-")),
    );
    let isOwned = false;
    try {
      const others = entriesIn(folder).filter((entry) => entry !== path);
      const rival = await findListening(others);
      if (rival !== undefined) return rival;
      // An earlier owner may have found the socket between bind(2) and listen(2), and deleted it as stale.
      if (!exists(path)) continue;
      refuseRoot(path);
      isOwned = true;
      return { kind: "owned", path, release, removeStaleEntries: () => others.forEach(removeEntry) };
    } finally {
      if (!isOwned) release();
    }
  }
}

/** Resolves to the ID of the process that owns the lock or is taking it. Changes nothing. Rejects with a DiskError. */
export async function findLockOwner(folder: string): Promise<number | undefined> {
  const owner = await findListening(entriesIn(folder));
  owner?.stopWatching();
  return owner?.processId;
}

/** Returns true if the folder contains the socket of this entry, and not only its name. */
export const isSocketEntry = (path: string): boolean => path.endsWith(".sock");

const entriesIn = (folder: string): string[] =>
  listDirectory(folder)
    .filter((name) => ENTRY.test(name))
    .map((name) => join(folder, name));

/** The folder's owner could not open the files that root would create under this lock. */
function refuseRoot(entry: string): void {
  const userOf = (path: string): number => attempt(path, () => fs.statSync(path).uid);
  const owner = userOf(dirname(entry));
  if (owner !== 0 && userOf(entry) === 0)
    throw new DiskError(dirname(entry), `it belongs to user ${owner}: run as that user, and not as root`);
}

/** Creates an entry, and accepts connections until `release`. */
async function announce(stem: string): Promise<Pick<OwnedLock, "path" | "release">> {
  const watchers = new Set<Socket>();
  const onWatcher = (socket: Socket): void => {
    watchers.add(socket);
    void untilClosed(socket).then(() => watchers.delete(socket));
  };
  const listen = (entry: string): Promise<Server> =>
    withAddress(entry, (path, resolve, reject) => {
      const server = builtin("node:net").createServer(onWatcher).on("error", reject);
      // Without `exclusive`, the primary process of node:cluster would own the socket.
      server.listen({ path, exclusive: true }, () => resolve(server.unref()));
    });
  const inFolder =
    process.platform === "linux" ? await listen(`${stem}.sock`).catch(ignoreSystemError) : undefined;
  const path = `${stem}.${inFolder ? "sock" : "ref"}`;
  const server = inFolder ?? (await listen(path));
  const release = (): void => {
    removeEntry(path);
    server.close();
    for (const socket of watchers) socket.destroy();
  };
  try {
    if (inFolder) problemOf(() => setMode(path, 0o600));
    else writePrivateFile(path, "");
  } catch (error) {
    release();
    throw error;
  }
  return { path, release };
}

/** Rethrows an error without a system's code, such as a missing permission of Deno. */
function ignoreSystemError(error: unknown): undefined {
  if (codeOf(error) === "") throw error;
}

async function findListening(entries: readonly string[]): Promise<TakenLock | undefined> {
  for (const path of entries) {
    const watch = await watchEntry(path);
    if (watch === undefined) continue;
    const [, purpose = "", processId, network] = ENTRY.exec(basename(path))!;
    const own = networkId();
    const isInOtherNetwork = network !== own && network !== UNKNOWN_NETWORK && own !== UNKNOWN_NETWORK;
    return { kind: "taken", path, purpose, processId: Number(processId), isInOtherNetwork, ...watch };
  }
  return undefined;
}

/** Resolves to undefined if no process listens on the entry's socket. */
async function watchEntry(entry: string): Promise<Pick<TakenLock, "released" | "stopWatching"> | undefined> {
  try {
    return await withAddress(entry, (path, resolve, reject) => {
      const socket = builtin("node:net").createConnection(path);
      socket.on("error", (error) => reject(withBacklogCode(error, path)));
      socket.once("connect", () =>
        resolve({ released: untilClosed(socket), stopWatching: () => void socket.destroy() }),
      );
    });
  } catch (error) {
    if (["ECONNREFUSED", "ENOENT", "ENOTSOCK"].includes(codeOf(error))) return undefined;
    if (!["EAGAIN", "ECONNRESET", "EBUSY", "ETIMEDOUT"].includes(codeOf(error))) throw error;
    const released = new Promise<void>((resolve) => startTimeout(resolve, RETRY_MS).unref());
    return { released, stopWatching: () => {} };
  }
}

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
  });

/** Calls `open` with the address of an entry's socket. Rejects with a DiskError. */
async function withAddress<T>(
  entry: string,
  open: (address: string, resolve: (opened: T) => void, reject: (error: Error) => void) => void,
): Promise<T> {
  const path = isSocketEntry(entry) ? entry : namedSocketOf(entry);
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

/** Does not use TMPDIR, which may differ between the processes. */
const namedSocketOf = (entry: string): string =>
  `${process.platform === "win32" ? "\\\\.\\pipe\\" : "/tmp/"}slotmesh-${basename(entry, ".ref")}`;

function removeEntry(entry: string): void {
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
