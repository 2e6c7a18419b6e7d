// The prefix in a bucket that a backup writes. Its objects have the names and contents of a backup directory's files.
import { bytesOf, byteText } from "../../base/byte-text.ts";
import { type Bucket, ignoreBucketError } from "../../bucket/bucket.ts";
import { isServerObject } from "../../bucket/layout.ts";
import { PART_BYTES, Upload } from "../../bucket/transfer.ts";
import { OperatorError } from "../../client/errors.ts";
import { waitAtMost } from "../../io/clock.ts";
import { randomHex } from "../../io/random.ts";
import { DRAFT_NAME, formatManifest, type Manifest, MANIFEST_NAME } from "../source/stored/manifest.ts";
import { type BackupOutput, type FileContent, refuseUsed } from "./directory.ts";

/** The parts that all shards together may be filling or sending. */
export const MAX_PARTS = 6;
/** How long `discard` waits for running requests. It must finish within CLEANUP_TIMEOUT_MS, and the exit ends them. */
const SETTLE_MS = 2000;

/** Every method rejects with a BucketError or an OperatorError. */
export class BackupPrefix implements BackupOutput {
  /** Identifies this backup's marker if the reply to its PUT is lost. */
  readonly #token = randomHex(16);
  #uploads: Upload[] = [];
  /** The requests that make an object appear. A deletion must not overtake them. */
  readonly #writes: Promise<unknown>[] = [];
  #hasManifest = false;
  #discarded: Promise<boolean> | undefined;
  #freeParts = MAX_PARTS;
  /** The shards take turns, so that no master waits until `repl-timeout`. */
  readonly #waiting: (() => void)[] = [];

  constructor(private readonly bucket: Bucket) {}

  async requireUnused(ownName?: string): Promise<void> {
    const { url } = this.bucket;
    const { objects } = await this.bucket.request((store) => store.list("", "", undefined));
    if (objects.some(isServerObject))
      throw new OperatorError(`${url} contains the data of a server. Name a new prefix.`);
    // A web console creates an empty object for a folder.
    const names = objects.map(({ key }) => key).filter((key) => key !== "" && key !== ownName);
    refuseUsed(url, names, "prefix");
  }

  async create(): Promise<void> {
    const etag = await this.#write(() => this.bucket.put(DRAFT_NAME, bytesOf(this.#token), "absent"));
    if (etag === undefined && !(await this.#hasOwnMarker()))
      refuseUsed(this.bucket.url, [DRAFT_NAME], "prefix");
    await this.requireUnused(DRAFT_NAME); // another backup may have finished since the first check
  }

  async writeFile(name: string, content: FileContent): Promise<void> {
    const upload = new Upload(this.bucket, name);
    this.#uploads.push(upload);
    let hasPart = false;
    const release = (): void => (this.#waiting.shift() ?? (() => void this.#freeParts++))();
    const write = async (bytes: Uint8Array): Promise<void> => {
      for (let rest = bytes; rest.length > 0;) {
        if (!hasPart) await this.#reservePart();
        hasPart = true;
        this.#requireNotDiscarded();
        const piece = rest.subarray(0, PART_BYTES - (upload.sizeBytes % PART_BYTES));
        rest = rest.subarray(piece.length);
        upload.write(piece);
        if (upload.sizeBytes % PART_BYTES !== 0) return;
        hasPart = false;
        void upload.ready(1).then(release, release);
        await upload.ready();
      }
    };
    try {
      await content(write);
      await this.#write(() => upload.finish());
    } finally {
      if (hasPart) release();
    }
  }

  async clear(): Promise<void> {
    await Promise.all(this.#uploads.map((upload) => upload.abort()));
    await this.bucket.delete(this.#uploads.map(({ key }) => key));
    this.#uploads = [];
  }

  async commit(manifest: Manifest): Promise<void> {
    this.#hasManifest = true;
    await this.#write(() =>
      this.bucket.put(MANIFEST_NAME, new TextEncoder().encode(formatManifest(manifest))),
    );
    // The backup is complete even if its marker stays.
    await this.bucket.delete([DRAFT_NAME]).catch(ignoreBucketError);
    this.#requireNotDiscarded();
  }

  discard(): Promise<boolean> {
    return (this.#discarded ??= this.#removeAll().then(
      () => true,
      (error: unknown) => (ignoreBucketError(error), false),
    ));
  }

  async #removeAll(): Promise<void> {
    const uploads = this.#uploads;
    await waitAtMost(
      SETTLE_MS,
      Promise.allSettled([...this.#writes, ...uploads.map((upload) => upload.abort())]),
    );
    await Promise.all(uploads.map((upload) => upload.abortNow()));
    if (this.#hasManifest) await this.bucket.delete([MANIFEST_NAME]);
    await this.bucket.delete(uploads.map(({ key }) => key));
    if (await this.#hasOwnMarker()) await this.bucket.delete([DRAFT_NAME]);
  }

  async #hasOwnMarker(): Promise<boolean> {
    const marker = await this.bucket.get(DRAFT_NAME);
    return marker !== undefined && byteText(marker.bytes) === this.#token;
  }

  async #reservePart(): Promise<void> {
    if (this.#freeParts > 0) this.#freeParts--;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
  }

  #write<T>(send: () => Promise<T>): Promise<T> {
    this.#requireNotDiscarded();
    const write = send();
    this.#writes.push(write);
    return write;
  }

  #requireNotDiscarded(): void {
    if (this.#discarded !== undefined) throw new OperatorError("the backup was interrupted");
  }
}
