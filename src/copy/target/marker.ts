// The key that a restore or an import keeps in database 0 of its target until it has finished. The marker lets the
// same command run again on the target, which is then no longer empty. It is never copied or compared as data.
import { bytesOf } from "../../base/byte-text.ts";

export const MARKER_NAME = "__slotmesh_unfinished_copy__";
export const MARKER_KEY = bytesOf(MARKER_NAME);

export const UNFINISHED_SOURCE = `The data is probably incomplete: it has the key ${MARKER_NAME}, which marks a restore or import that had not finished.`;

export interface Marker {
  readonly operation: string;
  /** The SHA-256 of the operation, its source and its flags. */
  readonly digest: string;
  /** True if the target had no keys before the first run. */
  readonly wasEmpty: boolean;
  /** The start of the first run, in Unix milliseconds. */
  readonly startedAtMs: number;
  /** Distinguishes the runs of the same command. */
  readonly runId: string;
}

export const isMarkerKey = (key: Uint8Array): boolean =>
  key.length === MARKER_KEY.length && key.every((byte, i) => byte === MARKER_KEY[i]);

export const markerText = ({ operation, digest, wasEmpty, startedAtMs, runId }: Marker): string =>
  `${operation} ${digest} ${wasEmpty ? "empty" : "used"} ${startedAtMs} ${runId}`;

/** Returns undefined unless `markerText` wrote the text. */
export function parseMarker(text: string): Marker | undefined {
  const [, operation, digest, state, time, runId] =
    /^([a-z]+) (\w{64}) (empty|used) (\d{1,15}) (\w+)$/.exec(text) ?? [];
  if (operation === undefined || digest === undefined || runId === undefined) return undefined;
  return { operation, digest, wasEmpty: state === "empty", startedAtMs: Number(time), runId };
}
