// Reads and writes objects of any size with bounded memory, in several requests at a time.
import { joinBytes } from "../base/copies.ts";
import { type Bucket, ignoreBucketError } from "./bucket.ts";
import { BucketError } from "./store.ts";

/** S3 needs at least 5 MiB and allows 10 000 parts. R2 needs the same size for all parts but the last. */
export const PART_BYTES = 8 << 20;
const MAX_PARALLEL_PARTS = 3;
const MAX_PARALLEL_READS = 32;
const MAX_READ_AHEAD_BYTES = 32 << 20;

/** Yields the results of `read` in the order of the items, and reads ahead. */
export async function* readAhead<Item extends { readonly sizeBytes: number }, Result>(
  items: Iterable<Item>,
  read: (item: Item) => Promise<Result>,
): AsyncGenerator<Result> {
  const running: { readonly sizeBytes: number; readonly result: Promise<Result> }[] = [];
  let runningBytes = 0;
  for (const item of items) {
    const result = read(item);
    result.catch(() => {}); // the error is thrown in its turn
    running.push({ sizeBytes: item.sizeBytes, result });
    runningBytes += item.sizeBytes;
    while (running.length >= MAX_PARALLEL_READS || runningBytes >= MAX_READ_AHEAD_BYTES) {
      const first = running.shift()!;
      runningBytes -= first.sizeBytes;
      yield await first.result;
    }
  }
  for (const { result } of running) yield await result;
}

/** Yields the content of an object whose size is known. Throws a BucketError. */
export function readObject(bucket: Bucket, key: string, sizeBytes: number): AsyncGenerator<Uint8Array> {
  const ranges = Array.from({ length: Math.ceil(sizeBytes / PART_BYTES) }, (_, i) => {
    const [from, to] = [i * PART_BYTES, Math.min(sizeBytes, (i + 1) * PART_BYTES)];
    return { from, to, sizeBytes: to - from };
  });
  return readAhead(ranges, async (range) => {
    const object = await bucket.get(key, range);
    if (object?.bytes.length === range.sizeBytes) return object.bytes;
    throw new BucketError(`${bucket.url}/${key} was deleted or changed while it was read`);
  });
}

/** Writes one object, which appears only when it is complete. After a BucketError, call `abort`. */
export class Upload {
  sizeBytes = 0;
  #pieces: Uint8Array[] = [];
  #bufferedBytes = 0;
  #uploadId: Promise<string> | undefined;
  /** The ETag of each part that has started. */
  readonly #parts: Promise<string>[] = [];

  constructor(
    private readonly bucket: Bucket,
    readonly key: string,
  ) {}

  /** Takes ownership of the bytes. Wait for `ready` between calls, or the memory is not bounded. */
  write(bytes: Uint8Array): void {
    this.sizeBytes += bytes.length;
    for (let rest = bytes; rest.length > 0;) {
      const piece = rest.subarray(0, PART_BYTES - this.#bufferedBytes);
      rest = rest.subarray(piece.length);
      this.#pieces.push(piece);
      this.#bufferedBytes += piece.length;
      if (this.#bufferedBytes === PART_BYTES) this.#sendPart();
    }
  }

  /** Waits for one of the last parts. 1 is the latest. */
  async ready(fromLast = MAX_PARALLEL_PARTS): Promise<void> {
    await this.#parts.at(-fromLast);
  }

  async finish(): Promise<void> {
    const { bucket, key } = this;
    if (this.#uploadId === undefined) return void (await bucket.put(key, this.#takeBuffer()));
    if (this.#bufferedBytes > 0) this.#sendPart();
    const etags = await Promise.all(this.#parts);
    const uploadId = await this.#uploadId;
    try {
      await bucket.request((store) => store.completeUpload(key, uploadId, etags));
    } catch (error) {
      // If only the reply was lost, the store no longer knows the upload.
      const { value: first } = await bucket.list(key).next();
      if (first?.key !== key || first.sizeBytes !== this.sizeBytes) throw error;
    }
  }

  /** Frees the parts in the store, if it is reachable. */
  async abort(): Promise<void> {
    await Promise.allSettled(this.#parts);
    await this.abortNow();
  }

  /** Like `abort`, for a process that is about to exit. S3 may keep a part that arrives later. */
  async abortNow(): Promise<void> {
    await this.#uploadId
      ?.then((uploadId) => this.bucket.request((store) => store.abortUpload(this.key, uploadId)))
      .catch(ignoreBucketError);
  }

  #takeBuffer(): Uint8Array {
    const pieces = this.#pieces;
    this.#pieces = [];
    this.#bufferedBytes = 0;
    return pieces.length === 1 ? pieces[0]! : joinBytes(pieces);
  }

  #sendPart(): void {
    const { bucket, key } = this;
    const [number, bytes] = [this.#parts.length + 1, this.#takeBuffer()];
    this.#uploadId ??= bucket.request((store) => store.createUpload(key));
    const part = this.#uploadId.then((uploadId) =>
      bucket.request((store) => store.uploadPart(key, uploadId, number, bytes)),
    );
    part.catch(() => {}); // `ready` or `finish` throws the error
    this.#parts.push(part);
  }
}
