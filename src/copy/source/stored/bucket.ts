// Opens a prefix in a bucket as a source of keys: a backup, or the history of a server. It only reads.
import type { OperatorUi } from "../../../admin/operator-ui.ts";
import { byteText } from "../../../base/byte-text.ts";
import { printableLine } from "../../../base/printable.ts";
import type { Bucket } from "../../../bucket/bucket.ts";
import { isServerObject, LEASE_KEY } from "../../../bucket/layout.ts";
import { readObject } from "../../../bucket/transfer.ts";
import { OperatorError } from "../../../client/errors.ts";
import type { StoredSource } from "../../model.ts";
import type { ValueDecoder } from "../values.ts";
import type { StopPoint } from "./aof/cut.ts";
import type { BackupFiles } from "./backup-files.ts";
import { StoredBackup } from "./backup.ts";
import { MANIFEST_NAME } from "./manifest.ts";
import { readRdbParts } from "./rdb-file.ts";

/** A mistaken URL may name millions of objects. */
const MAX_FOREIGN_OBJECTS = 10_000;

/** Rejects with an OperatorError, a BucketError or a DiskError. */
export async function openPrefix(
  bucket: Bucket,
  stop: StopPoint | undefined,
  decoder: ValueDecoder,
  ui: OperatorUi,
): Promise<StoredSource> {
  // The manifest wins, so that a server that was started on a backup's prefix cannot hide the backup.
  const manifest = await bucket.get(MANIFEST_NAME);
  const sizes = new Map<string, number>();
  for await (const object of bucket.list("")) {
    sizes.set(object.key, object.sizeBytes);
    if (manifest !== undefined) continue;
    if (sizes.size > MAX_FOREIGN_OBJECTS) break;
    if (!isServerObject(object)) continue;
    const { openHistory } = await import("./aof/bucket-source.ts"); // loads the whole server
    return openHistory(bucket, stop, decoder, ui);
  }
  const pathOf = (name: string): string => `${bucket.url}/${name}`;
  const files: BackupFiles = {
    path: bucket.url,
    pathOf,
    names: () => [...sizes.keys()].filter((key) => !key.includes("/")),
    sizeOf: (name) => (name === MANIFEST_NAME ? manifest?.bytes.length : sizes.get(name)),
    readManifest: () => byteText(manifest!.bytes),
    explainNoManifest: () => explainNoManifest(bucket.url, [...sizes.keys()]),
    readRdb: (name, ...rest) =>
      readRdbParts(readObject(bucket, name, sizes.get(name)!), pathOf(name), sizes.get(name)!, ...rest),
  };
  const backup = new StoredBackup(files, decoder);
  if (stop === undefined) return backup;
  throw new OperatorError(
    `--before-flush and --until work only with AOFs and the bucket of a server, and ${bucket.url} is a backup`,
  );
}

function explainNoManifest(url: string, keys: readonly string[]): string {
  const inner = keys.findLast((key) => key.endsWith(`/${MANIFEST_NAME}`) || key.endsWith(`/${LEASE_KEY}`));
  if (inner !== undefined)
    return `contains backups or servers only below it. Name one of them, such as ${url}/${printableLine(inner.replace(/\/[^/]+$/, ""))}.`;
  return `${keys.length === 0 ? "has no objects" : `has neither ${MANIFEST_NAME} nor ${LEASE_KEY}`}. Name the prefix of a backup or of a server, not a single object.`;
}
