// The file `<appendfilename>.bucket`, which relates the AOF to the log in the bucket. The two have the same bytes, so a
// mark and the size of its increment show whether the directory is behind or ahead of the bucket.
import { DiskError, exists, readText, remove, replaceFileSteps } from "../../../io/disk.ts";
import type { SyncSteps } from "../../../io/files/sync-steps.ts";
import { FORMAT } from "../../../bucket/layout.ts";
import type { AofFiles } from "../aof/aof-files.ts";
import { DETACHED_MARKS_SUFFIX, MARKS_SUFFIX } from "../aof/bucket-link.ts";

export interface Mark {
  /** The name of the increment. */
  readonly increment: string;
  /** Undefined while the directory's data has no place in the log, because its snapshot is not in the bucket yet. */
  readonly start: { readonly fileOffset: number; readonly logOffset: number } | undefined;
  readonly writer: string;
  /** The offset of that writer's fence, which identifies the history. */
  readonly fenceOffset: number;
  /** The end of the entries that the writer knew to be in the bucket. */
  readonly shippedTo: number;
  /** The directory contains everything that the writer has appended before this offset. */
  readonly coveredTo: number;
  /** True if no client has received a reply to a write that the bucket lacks. */
  readonly mayDropTail: boolean;
  /** Identifies the machine and the directory, which a copy of the file does not share. */
  readonly origin: string;
}

/** Every method throws DiskError. */
export class Marks {
  /** Oldest first. A mark is saved before the manifest lists its increment, so the previous one must remain. */
  #marks: readonly Mark[] = [];

  constructor(private readonly files: AofFiles) {}

  /** Returns the mark of the manifest's last increment. Its `start` is undefined if the AOF may have other writes. */
  load(): Mark | undefined {
    const isDetached = !exists(this.#pathOf(MARKS_SUFFIX));
    const path = this.#pathOf(isDetached ? DETACHED_MARKS_SUFFIX : MARKS_SUFFIX);
    const marks = exists(path) ? parseMarks(path) : [];
    const own = isDetached ? undefined : marks.find(({ increment }) => increment === this.#lastIncrement);
    this.#marks =
      own === undefined ? marks.map((mark) => ({ ...mark, start: undefined, mayDropTail: false })) : marks;
    return own ?? this.#marks.at(-1);
  }

  *saveSteps(mark: Mark): SyncSteps {
    const isKept = ({ increment }: Mark): boolean =>
      increment === this.#lastIncrement && increment !== mark.increment;
    const marks = [...this.#marks.filter(isKept), mark];
    yield* replaceFileSteps(
      this.#pathOf(MARKS_SUFFIX),
      `${JSON.stringify({ format: FORMAT, marks })}\n`,
      this.files.isDurable,
    );
    this.#marks = marks;
    remove(this.#pathOf(DETACHED_MARKS_SUFFIX));
  }

  get #lastIncrement(): string | undefined {
    return this.files.manifest.increments.at(-1)?.name;
  }

  #pathOf(suffix: string): string {
    return this.files.pathOf({ name: this.files.name + suffix });
  }
}

function parseMarks(path: string): readonly Mark[] {
  const text = readText(path);
  try {
    const { format, marks } = JSON.parse(text) as { format: number; marks: Mark[] };
    const isValid = ({ start, fenceOffset, shippedTo, coveredTo }: Mark): boolean =>
      [fenceOffset, shippedTo, coveredTo, start?.fileOffset ?? 0, start?.logOffset ?? 0].every(
        Number.isSafeInteger,
      );
    if (format === FORMAT && marks.every(isValid)) return marks;
  } catch {
    // The error below names the file.
  }
  throw new DiskError(
    path,
    "damaged, or from a newer release. Move the directory away to restore it from the bucket",
  );
}
