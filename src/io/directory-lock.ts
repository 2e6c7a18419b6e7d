// Elects the owner of a directory among the processes of one machine, and names that owner to the others.
//
// A candidate creates an entry with a unique name in the lock's folder (lock-entry.ts), and then checks all other
// entries there. It owns the lock if none has a running process. Of two candidates, the later one always finds the
// earlier one.
import { mkdirSync } from "node:fs";
import { dirname } from "node:path";
import { attempt, DiskError, exists, problemOf } from "./disk.ts";
import { fs } from "./files/file-system.ts";
import { makePrivateDirectory, removeEmptyDirectory } from "./files/private-output.ts";
import {
  createEntry,
  entriesIn,
  findDisplacedProcess,
  findLiveEntry,
  isOwnEntry,
  type LiveEntry,
  type OwnEntry,
  purposeOf,
  removeStaleEntry,
  writeEntry,
} from "./lock-entry.ts";

/** The purpose of an entry that does not compete for the lock. */
const MEMBER = "open.member";

/** The lock is lost if the entry at `path` is deleted. */
export interface OwnedLock extends OwnEntry {
  readonly kind: "owned";
  /** True if discarded code of this process was the previous owner, as after a restart by `deno --watch`. */
  readonly wasAbandonedHere: boolean;
  /** True if a process has exited without releasing the lock. */
  readonly hasStaleEntries: boolean;
  /** Deletes the entries of processes that have exited. */
  removeStaleEntries(): void;
}

/** The owner of the lock, or a competing candidate. */
export interface TakenLock extends LiveEntry {
  readonly kind: "taken";
}

/**
 * Makes one attempt to take the lock. Simultaneous attempts can all fail, so retry after a random delay. Neither
 * result keeps the process alive. Rejects with a DiskError.
 * @param purpose a word in lower case, which other candidates can read
 */
export async function lockDirectory(folder: string, purpose: string): Promise<OwnedLock | TakenLock> {
  for (;;) {
    makeLockFolder(folder);
    const owner = await findCandidate(candidatesIn(folder));
    if (owner !== undefined) return owner;
    const { path, release } = await createEntry(folder, purpose);
    let isOwned = false;
    try {
      const others = candidatesIn(folder).filter((entry) => entry !== path);
      const rival = await findCandidate(others);
      if (rival !== undefined) return rival;
      if (!exists(path)) continue; // another program is deleting the directory
      refuseRoot(path);
      isOwned = true;
      const wasAbandonedHere = others.some(isOwnEntry);
      return {
        kind: "owned",
        path,
        release,
        wasAbandonedHere,
        hasStaleEntries: others.length > 0,
        removeStaleEntries: () => others.forEach(removeStaleEntry),
      };
    } finally {
      if (!isOwned) release();
    }
  }
}

/**
 * Takes the lock again after another program has deleted the owner's entry, or replaced the directory with a copy. Resolves to false if another candidate has
 * used the gap. Rejects with a DiskError.
 */
export async function restoreLock(path: string): Promise<boolean> {
  problemOf(() => attempt(path, () => mkdirSync(dirname(path), { recursive: true, mode: 0o700 })));
  writeEntry(path);
  const rival = await findCandidate(candidatesIn(dirname(path)).filter((entry) => entry !== path));
  rival?.stopWatching();
  return rival === undefined;
}

/** Resolves to the ID of the process that owns the lock or is taking it. Changes nothing. Rejects with a DiskError. */
export async function findLockOwner(folder: string): Promise<number | undefined> {
  const owner = await findCandidate(candidatesIn(folder));
  owner?.stopWatching();
  return owner?.processId;
}

/** Records that this process uses the directory, whichever process owns the lock. Rejects with a DiskError. */
export const addMember = (folder: string): Promise<OwnEntry> => createEntry(folder, MEMBER);

/** Resolves to true if a member is running, even if its entry was deleted. Rejects with a DiskError. */
export const hasMembers = async (folder: string): Promise<boolean> =>
  (await removeExitedMembers(folder)) || (await findDisplacedProcess(folder, MEMBER)) !== undefined;

/** Resolves to true if an entry remains. */
export async function removeExitedMembers(folder: string): Promise<boolean> {
  let isFound = false;
  for (const entry of entriesIn(folder).filter(isMember)) {
    const member = await findLiveEntry([entry]).catch(() => undefined); // for example, an entry of root
    member?.stopWatching();
    if (member === undefined) removeStaleEntry(entry);
    else isFound = true;
  }
  return isFound;
}

const isMember = (entry: string): boolean => purposeOf(entry) === MEMBER;

const candidatesIn = (folder: string): string[] => entriesIn(folder).filter((entry) => !isMember(entry));

async function findCandidate(entries: readonly string[]): Promise<TakenLock | undefined> {
  const entry = await findLiveEntry(entries);
  return entry && { kind: "taken", ...entry };
}

/** Creates the lock's folder, unless root would take another user's directory that way. Throws DiskError. */
export function makeLockFolder(folder: string): void {
  if (!makePrivateDirectory(folder)) return;
  try {
    refuseRoot(folder);
  } catch (error) {
    removeEmptyDirectory(folder);
    throw error;
  }
}

/** The owner of the parent could not open the files that root would create under this lock. */
function refuseRoot(created: string): void {
  const userOf = (path: string): number => attempt(path, () => fs.statSync(path).uid);
  const owner = userOf(dirname(created));
  if (owner !== 0 && userOf(created) === 0)
    throw new DiskError(dirname(created), `it belongs to user ${owner}: run as that user, and not as root`);
}
