// Prepares the directory for the node of a worker thread, and restricts how that thread creates files.
import { join } from "node:path";
import { pause } from "../../io/clock.ts";
import {
  attempt,
  exists,
  listDirectory,
  problemOf,
  readBeforeRewrite,
  rename,
  setMode,
  sizeOf,
} from "../../io/disk.ts";
import { type FileSystem, fs, replaceFileSystem } from "../../io/files/file-system.ts";
import { lockFile, releaseAbandonedLock } from "../../io/lock.ts";
import { StartError } from "../../io/serving/start-error.ts";
import { LOCK_LOST, type StartMessage } from "./messages.ts";
import { AOF_FOLDER } from "./record.ts";

/** A node that has data in the directory has locked at least one of these files. */
const NODE_LOCKS = ["appendonly.aof.lock", "dump.rdb.lock", "nodes.conf.lock"];
const MAX_LOG_BYTES = 262_144;

const background = { calls: 0 };

const counted =
  (call: FileSystem["close"]): FileSystem["close"] =>
  (file, done) => {
    call(file, (error) => {
      background.calls--;
      done(error);
    });
    background.calls++;
  };

/** A file is closed on another thread, after its fsync. Terminating this thread earlier would leave it open. */
export async function filesClosed(): Promise<void> {
  while (background.calls > 0) await pause(1);
}

/**
 * Makes this thread refuse to open a file without the lock.
 * @param onProgress called for each read and write
 */
export function restrictFileSystem(lockPath: string, onProgress: () => void): void {
  const real = fs;
  const withLock = <T>(call: () => T): T => {
    if (!exists(lockPath)) throw new Error(LOCK_LOST);
    return call();
  };
  const withProgress = (byteCount: number): number => {
    onProgress();
    return byteCount;
  };
  replaceFileSystem({
    ...real,
    close: counted(real.close),
    fsync: counted(real.fsync),
    fdatasync: counted(real.fdatasync),
    readSync: (...call) => withProgress(real.readSync(...call)),
    writeSync: (...call) => withProgress(real.writeSync(...call)),
    writevSync: (...call) => withProgress(real.writevSync(...call)),
    openSync: (...call) => withLock(() => real.openSync(...call)),
    mkdirSync: (...call) => withLock(() => real.mkdirSync(...call)),
  });
}

/** Keeps two logs of a limited size, because each short run of an application adds some lines. Ignores errors. */
export function rotateLog(dir: string): void {
  const path = join(dir, "node.log");
  problemOf(() => exists(path) && sizeOf(path) > MAX_LOG_BYTES && rename(path, `${path}.1`));
}

/** Makes the files that an ordinary server has left private. A file of another user keeps its mode. */
export function makeFilesPrivate(dir: string): void {
  const aof = join(dir, AOF_FOLDER);
  const files = ["dump.rdb", "node.log", "node.log.1", "nodes.conf", ...NODE_LOCKS].map((name) =>
    join(dir, name),
  );
  for (const path of [...files, ...listDirectory(aof).map((name) => join(aof, name))])
    problemOf(() => setMode(path, 0o600));
  problemOf(() => setMode(aof, 0o700));
}

/**
 * Throws a StartError if the files belong to a node that the directory's lock does not exclude: a node that started
 * before the first `openServer`, a node on another machine, or a member of a cluster.
 */
export function refuseOtherNodes({ dir, wasAbandonedHere }: StartMessage): void {
  for (const path of NODE_LOCKS.map((name) => join(dir, name)).filter(exists)) {
    if (wasAbandonedHere) releaseAbandonedLock(path);
    const lock = attempt(path, () => lockFile(path));
    if (lock === undefined)
      throw new StartError(
        `${dir} is in use by a slotmesh server or by another container: stop it, or use another directory`,
      );
    lock.release();
  }
  const members = readBeforeRewrite(join(dir, "nodes.conf")).match(/^[\da-f]{40} /gm) ?? [];
  if (members.length > 1)
    throw new StartError(`${dir} belongs to a node of a cluster: use another directory, and slotmesh import`);
}
