// Reads a backup. It yields each key once, and leaves out the leftovers of slots that had moved away.
//
// A slot that was being migrated key by key has keys in two files. If both have a key, clients saw the owner's
// copy, because the owner redirects only requests for keys that it lacks.
import { bytesOf, fromUnicode } from "../../../base/byte-text.ts";
import { count, grouped, sizeText, sum } from "../../../base/numbers.ts";
import { quoteIfNeeded } from "../../../base/words.ts";
import { OperatorError } from "../../../client/errors.ts";
import { crc32a } from "../../../io/hash.ts";
import { findEncodingProblem } from "../../../base/file-encoding.ts";
import { RdbError } from "../../../rdb/errors.ts";
import type { StoredIndex } from "../../../rdb/indexes/stored-index.ts";
import { ownsDatabase, type SlotLayout } from "../../key-slots.ts";
import { type KeySink, qualifiedName, type SourceKey, type StoredSource } from "../../model.ts";
import { nameSink, overrideSink } from "../../sinks.ts";
import { asStranded } from "../indexes.ts";
import type { ValueDecoder } from "../values.ts";
import type { BackupFiles } from "./backup-files.ts";
import { filteredSink, inSlots, KeyCounter, type KeyFilter } from "./file-keys.ts";
import { type BackupFile, DRAFT_NAME, type Manifest, MANIFEST_NAME, parseManifest } from "./manifest.ts";

/** Memory for the key names of migrating slots. If the names need more, the files are read several times. */
const NAME_BUDGET_BYTES = 32 << 20;
/** The estimated cost of a string in a Set, beyond its characters. */
const NAME_OVERHEAD_BYTES = 96;
const MAX_MANIFEST_BYTES = 64 << 20;
const DAMAGED = "The backup is damaged: copy it again, or use another one.";
const GUARANTEE_TEXTS = {
  "consistent-cut": "one consistent cut",
  "per-shard": "one point in time per shard",
};

export class StoredBackup implements StoredSource {
  readonly manifest: Manifest;
  readonly description: string;
  readonly sizeBytes: number;
  readonly fingerprint: string;
  readonly #layout: SlotLayout;
  #readBytes = 0;

  /** Throws an OperatorError or a DiskError. */
  constructor(
    private readonly stored: BackupFiles,
    private readonly decoder: ValueDecoder,
    private readonly nameBudgetBytes = NAME_BUDGET_BYTES,
  ) {
    const { checksum, ...manifest } = readManifest(stored);
    const { createdAt, files, guarantee, source } = manifest;
    this.manifest = manifest;
    this.#layout = { pinsDatabases: source.pinsDatabases ?? isPinnedInVersion1(manifest) };
    this.fingerprint = checksum;
    this.sizeBytes = sum(files.map((file) => file.sizeBytes));
    const size = `${count(files.length, "file")}, ${sizeText(this.sizeBytes)}`;
    const kind = files.length === 1 ? "one point in time" : GUARANTEE_TEXTS[guarantee];
    this.description = `${stored.path} (backup of ${source.address} at ${createdAt}, ${size}, ${kind})`;
    this.#checkSizes();
  }

  pointOf(): string {
    return `as of ${this.manifest.createdAt}`;
  }

  get fraction(): number {
    return Math.min(1, this.#readBytes / this.sizeBytes);
  }

  async read(sink: KeySink): Promise<void> {
    this.#checkSizes();
    this.#readBytes = 0;
    const { files, source } = this.manifest;
    for (const name of this.stored.names())
      if (/\.(rdb|aof)\b/.test(name) && !files.some((file) => file.name === name))
        sink.gap?.(`${quoteIfNeeded(fromUnicode(name))} is not read, because the manifest does not list it.`);
    const isOpen = inSlots(
      files.flatMap((file) => file.importingSlots),
      this.#layout,
    );
    const owners = new Set<BackupFile>();
    const importers = new Set<BackupFile>();
    let nameBytes = 0;
    for (const file of files) {
      const counter = new KeyCounter(file, source);
      const classifier = new KeyCounter(file, this.#layout);
      const accepts: KeyFilter = (key) => {
        const counted = counter.add(key);
        const kind = key.database === 0 ? counted : classifier.add(key);
        if (kind === "leftover") sink.skipped?.("hiddenKeys");
        if (kind === "imported") importers.add(file);
        if (kind === "owned" && isOpen(key)) {
          owners.add(file);
          nameBytes += key.key.length + NAME_OVERHEAD_BYTES;
        }
        return kind === "owned";
      };
      await this.#readFile(file, filteredSink(sink, accepts));
      if (!counter.matches(file.keys)) {
        const [found, expected] = [counter.counts, file.keys].map((counts) => sum(Object.values(counts)));
        throw this.#damaged(file, `has other keys than the manifest lists (${found} and ${expected})`);
      }
    }
    const passes = importers.size === 0 ? 0 : Math.max(1, Math.ceil(nameBytes / this.nameBudgetBytes));
    for (let pass = 0; pass < passes; pass++) {
      const isDue: KeyFilter = (key) => isOpen(key) && crc32a(key.key, 0, key.key.length) % passes === pass;
      await this.#readImported(owners, importers, isDue, sink);
    }
  }

  /** Yields the imported keys that `isDue` selects, unless their slot's owner has the same key. */
  async #readImported(
    owners: Iterable<BackupFile>,
    importers: Iterable<BackupFile>,
    isDue: KeyFilter,
    sink: KeySink,
  ): Promise<void> {
    const ownedNames = new Set<string>();
    for (const file of owners) {
      const isOwned = inSlots(file.slots, this.#layout);
      const collect = (key: SourceKey): unknown =>
        isDue(key) && isOwned(key) && ownedNames.add(qualifiedName(key));
      await this.#readFile(file, nameSink(collect));
    }
    for (const file of importers) {
      const isImported = inSlots(file.importingSlots, this.#layout);
      const accepts: KeyFilter = (key) => {
        if (!isDue(key) || !isImported(key)) return false;
        if (!ownedNames.has(qualifiedName(key))) return true;
        sink.skipped?.("hiddenKeys");
        return false;
      };
      // The first read of the file has reported everything but these keys.
      await this.#readFile(file, { ...filteredSink(sink, accepts), library: () => {}, skipped: () => {} });
    }
  }

  async #readFile(file: BackupFile, sink: KeySink): Promise<void> {
    const index = (entry: StoredIndex): void => {
      const isIn = (slots: BackupFile["slots"]) =>
        ownsDatabase({ ...this.#layout, slots }, entry.database) !== false;
      if (isIn(file.slots)) sink.index?.(entry);
      else if (isIn(file.importingSlots)) sink.index?.(asStranded(entry));
    };
    const filtered = overrideSink(sink, { index });
    const sha256 = await this.stored
      .readRdb(file.name, this.decoder, filtered, (bytes) => (this.#readBytes += bytes))
      .catch(explainDamage);
    if (sha256 !== file.sha256) throw this.#damaged(file, "does not match its checksum in the manifest");
  }

  #checkSizes(): void {
    for (const file of this.manifest.files) {
      const sizeBytes = this.stored.sizeOf(file.name);
      if (sizeBytes === undefined && this.stored.names().includes(`${file.name}.gz`))
        throw new OperatorError(
          `${this.stored.pathOf(file.name)}.gz is compressed. Decompress the files of the backup with gunzip.`,
        );
      if (sizeBytes === undefined) throw this.#damaged(file, "is missing");
      if (sizeBytes === file.sizeBytes) continue;
      const sizes = `has ${count(sizeBytes, "byte")}, and the manifest lists ${grouped(file.sizeBytes)}`;
      throw this.#damaged(file, sizeBytes < file.sizeBytes ? `is truncated: it ${sizes}` : sizes);
    }
  }

  #damaged({ name }: BackupFile, problem: string): OperatorError {
    return new OperatorError(`${this.stored.pathOf(name)} ${problem}. ${DAMAGED}`);
  }
}

/**
 * Release 0.2.0 saves pinned databases whole, although its manifest counts their keys as if they were sharded.
 * `product` describes only the first master, so the counts must also rule out Valkey masters with several databases.
 */
const isPinnedInVersion1 = ({ source, files }: Manifest): boolean =>
  source.product === "slotmesh" &&
  files.every(({ slots, keys }) =>
    Object.keys(keys).every((each) => ownsDatabase({ slots, pinsDatabases: true }, Number(each)) !== false),
  );

/** The backup has parsed each file while it wrote it, so a file that cannot be parsed was altered. */
function explainDamage(error: unknown): never {
  if (!(error instanceof OperatorError && error.cause instanceof RdbError)) throw error;
  throw new OperatorError(`${error.message.replace(/\.$/, "")}. ${DAMAGED}`);
}

function readManifest(stored: BackupFiles): ReturnType<typeof parseManifest> {
  const [path, sizeBytes] = [stored.pathOf(MANIFEST_NAME), stored.sizeOf(MANIFEST_NAME)];
  if (sizeBytes === undefined && stored.names().includes(DRAFT_NAME))
    throw new OperatorError(
      `${stored.path} is an incomplete backup, which is still running or was killed. Wait for it, or use another one.`,
    );
  if (sizeBytes === undefined) throw new OperatorError(`${stored.path} ${stored.explainNoManifest()}`);
  if (sizeBytes > MAX_MANIFEST_BYTES) throw new OperatorError(`${path} is too large for a manifest`);
  const text = stored.readManifest();
  const problem = findEncodingProblem(text);
  if (problem !== undefined) throw new OperatorError(`cannot read ${path}: ${problem}`);
  return parseManifest(new TextDecoder().decode(bytesOf(text)), path);
}
