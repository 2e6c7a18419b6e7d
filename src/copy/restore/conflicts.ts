// Handles the keys that both the source and the target have: names them, and restores them under other names.
import { bytesOf, byteText } from "../../base/byte-text.ts";
import { escapeBytes } from "../../base/key-text.ts";
import { count } from "../../base/numbers.ts";
import { OperatorError } from "../../client/errors.ts";
import { nowMs } from "../../io/clock.ts";
import { keyText } from "../../rdb/errors.ts";
import type { Deployment } from "../deployment.ts";
import { type KeySink, qualifiedName, type SourceKey } from "../model.ts";
import { SelectingSink, Selection } from "../selection.ts";
import { nameSink, overrideSink } from "../sinks.ts";
import { KeyReader } from "../source/key-reader.ts";
import { filteredSink } from "../source/stored/file-keys.ts";
import { ValueDecoder } from "../source/values.ts";
import { KeepingSink } from "../target/keeping-sink.ts";
import type { TargetWriter } from "../target/writer.ts";
import { type DigestReceiver, DigestSink } from "../verify/digest-sink.ts";
import { Digest } from "../verify/digest.ts";
import type { ValueDigest } from "../verify/model.ts";
import { PayloadDigester } from "../verify/payloads.ts";
import { Periods } from "../verify/periods.ts";

const MAX_PRINTED = 20;
const MAX_REPORTED = 10_000;
const KEYS_PER_READ = 1000;

/** In the names, `\xHH` stands for one byte. */
export interface Conflict {
  /** The database on the target. */
  readonly database: number;
  readonly key: string;
  /** The name under which the source's value was restored, if it was. */
  readonly restoredAs?: string;
}

/** Passes the selected keys of the source to the sink, with their target databases. */
export type ReadSource = (sink: Omit<KeySink, "unsupported">) => Promise<void>;

/** Counts keys, and keeps the first names. */
export class ConflictList {
  size = 0;
  /** False if the target could not be read. */
  isComplete = true;
  readonly reported: Conflict[] = [];
  readonly #lines: string[] = [];

  add({ database, key }: SourceKey, newName?: Uint8Array): void {
    if (++this.size > MAX_REPORTED) return;
    const restored = newName && { restoredAs: escapeBytes(byteText(newName)) };
    this.reported.push({ database, key: escapeBytes(byteText(key)), ...restored });
    if (this.size <= MAX_PRINTED)
      this.#lines.push(`  db ${database}  ${keyText(key)}${newName ? ` as ${keyText(newName)}` : ""}`);
  }

  /** @param heading receives a text such as "3 keys" */
  lines(heading: (keys: string) => string): string[] {
    const more =
      this.size > MAX_PRINTED ? [`  and ${count(this.size - MAX_PRINTED, "other key")} (see --json)`] : [];
    return this.size === 0 ? [] : [heading(count(this.size, "key")), ...this.#lines, ...more];
  }
}

/** Reads keys of the target in batches. */
class TargetReader {
  readonly #reader: KeyReader;
  readonly #pending: SourceKey[] = [];

  constructor(
    target: Deployment,
    private readonly sink: KeySink,
  ) {
    this.#reader = new KeyReader(target, new ValueDecoder(), { toleratesChanges: true });
  }

  add(key: SourceKey): void {
    this.#pending.push({ ...key, key: new Uint8Array(key.key) });
  }

  async readPending(): Promise<void> {
    while (this.#pending.length > 0) {
      const batch = this.#pending.splice(-KEYS_PER_READ);
      for (const database of new Set(batch.map((key) => key.database))) {
        const names = batch.filter((key) => key.database === database).map(({ key }) => key);
        await this.#reader.read(database, names, this.sink);
      }
    }
  }

  /** Reads the remaining keys after `work`, and closes the connections in any case. */
  finishAfter(work: Promise<void>): Promise<void> {
    return work.then(() => this.readPending()).finally(() => this.#reader.close());
  }
}

/** Returns the keys of the source that the target has now. Only warns if it cannot read them, because a restore needs no reads. */
export async function findConflicts(
  read: ReadSource,
  target: Deployment,
  warnings: string[],
): Promise<ConflictList> {
  const found = new ConflictList();
  const reader = new TargetReader(
    target,
    nameSink((key) => found.add(key)),
  );
  const visit = (key: SourceKey): void => {
    if ((key.expireAtMs ?? Infinity) > nowMs()) reader.add(key);
  };
  await reader
    .finishAfter(read({ ...nameSink(visit), ready: () => reader.readPending() }))
    .catch((error: unknown) => {
      if (!(error instanceof OperatorError)) throw error;
      found.isComplete = false;
      warnings.push(`The plan cannot name the keys that the target already has: ${error.message}`);
    });
  return found;
}

/** Writes the source to a target whose keys all stay. */
export class KeepingRestore {
  /** The keys whose value in the source was left out. */
  readonly skipped = new ConflictList();
  readonly renamed = new ConflictList();
  /** The size of the written keys and values. Valid after `run`. */
  writtenBytes = 0;

  /** @param prefix a byte string. Without it, no key is restored under another name. */
  constructor(
    private readonly target: Deployment,
    private readonly writer: TargetWriter,
    private readonly prefix: string | undefined,
  ) {}

  async run(read: ReadSource): Promise<void> {
    const { writer, prefix } = this;
    const existing = new Set<string>();
    const sink = new KeepingSink(writer, (key, isWritten) => {
      if (isWritten) return;
      if (prefix === undefined) this.#skip(key);
      else existing.add(qualifiedName(key));
    });
    await read(sink);
    await writer.flushed();
    this.writtenBytes = sink.writtenBytes;
    // Without this step, a second run would duplicate every key that the first run has restored.
    writer.omissions.add(
      "existingKeys",
      undefined,
      await this.#removeEqual(read, existing, ({ key }) => key),
    );
    if (existing.size === 0) return;
    const taken = new Set<string>();
    const renaming = new KeepingSink(
      writer,
      (key, isWritten) => {
        if (isWritten) return this.renamed.add(key, this.#newName(key));
        this.#skip(key);
        taken.add(qualifiedName(key));
      },
      (key) => this.#newName(key),
    );
    await read(filteredSink(completeSink(renaming), (key) => existing.has(qualifiedName(key))));
    await writer.flushed();
    this.writtenBytes += renaming.writtenBytes;
    await this.#removeEqual(read, taken, (key) => this.#newName(key));
    if (taken.size > 0)
      throw new OperatorError(
        `the target has other data under both names of ${count(taken.size, "key")}. Choose another --conflict-prefix.`,
      );
  }

  lines(): string[] {
    const skippedText = (keys: string): string =>
      this.prefix === undefined
        ? `Warning: The source's data for ${keys} was not restored. To restore that data under another name, repeat the command with --conflict-prefix restored: and a --match for:`
        : `An earlier run has restored ${keys} under another name:`;
    return [
      ...this.renamed.lines((keys) => `Restored ${keys} under another name:`),
      ...this.skipped.lines(skippedText),
    ];
  }

  #skip(key: SourceKey): void {
    this.writer.omissions.add("existingKeys");
    this.skipped.add(key);
  }

  /** Removes the keys whose value the target has under `nameOf`, and returns their number. */
  async #removeEqual(
    read: ReadSource,
    names: Set<string>,
    nameOf: (key: SourceKey) => Uint8Array,
  ): Promise<number> {
    const { size } = names;
    if (size === 0) return 0;
    const [payloads, periods] = [new PayloadDigester(), new Periods()];
    const digesting = (receiver: DigestReceiver): KeySink =>
      completeSink(new DigestSink(payloads, periods, receiver));
    /** By the name on the target. */
    const pending = new Map<string, { readonly name: string; readonly digest: Digest }>();
    const compare = (key: SourceKey, value: ValueDigest): void => {
      const source = pending.get(qualifiedName(key));
      if (source?.digest.equals(wholeDigest(value))) names.delete(source.name);
      pending.delete(qualifiedName(key));
    };
    const reader = new TargetReader(this.target, digesting({ value: compare }));
    const sink = digesting({
      wants: (key) => names.has(qualifiedName(key)),
      value(key, value) {
        const onTarget = { ...key, key: nameOf(key) };
        pending.set(qualifiedName(onTarget), { name: qualifiedName(key), digest: wholeDigest(value) });
        reader.add(onTarget);
      },
    });
    await reader.finishAfter(read(overrideSink(sink, { ready: () => reader.readPending() })));
    return size - names.size;
  }

  /** Keeps the key's slot if possible, so that a command such as LMOVE can merge the two values. */
  #newName({ database, key }: SourceKey): Uint8Array {
    const slotOf = (name: Uint8Array): number => this.writer.slotOf(database, name);
    const names = [byteText(key), `{${byteText(key)}}`].map((text) => bytesOf(this.prefix + text));
    return names.find((name) => slotOf(name) === slotOf(key)) ?? names[0]!;
  }
}

const completeSink = (sink: Omit<KeySink, "unsupported">): KeySink =>
  new SelectingSink(new Selection({ skipsUnsupported: true }), sink);

/** Covers the type and all elements, but no expiry times. */
function wholeDigest({ type, content, fieldsByPeriod }: ValueDigest): Digest {
  const digest = new Digest().mixBytes(bytesOf(type));
  for (const fields of fieldsByPeriod?.values() ?? []) digest.add(fields.content);
  return content === undefined ? digest : digest.add(content);
}
