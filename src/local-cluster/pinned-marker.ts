// Remembers that a local cluster has pinned databases. Its nodes cannot load their files without the directive, so a
// later start from the same directory enables it by default.
import { absolute, exists, remove, replaceFile } from "../io/disk.ts";

export const PINNED_DIRECTIVE = "cluster-pinned-databases";

const markerIn = (dir: string): string => absolute(PINNED_DIRECTIVE, dir);

/** Checks the directory first, so that a DiskError names the path that the user gave. */
export const wasPinned = (dir: string): boolean => exists(dir) && exists(markerIn(dir));

/** Call after a successful start. Throws a DiskError. */
export function recordPinned(dir: string, isPinned: boolean): void {
  if (isPinned === wasPinned(dir)) return;
  if (isPinned) replaceFile(markerIn(dir), new Uint8Array());
  else remove(markerIn(dir));
}
