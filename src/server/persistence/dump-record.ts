// Decides between the RDB file and the AOF at startup. While the AOF is on, `<appendfilename>.dump` records which RDB
// file the node knows. Any other file was put there by an operator, who expects it to load.
//
// The record is not synced: a save syncs the directory afterwards, and a damaged record accepts every RDB file.
import type { Config } from "../../config/config.ts";
import {
  absolute,
  changedAtMs,
  exists,
  isFile,
  problemOf,
  readText,
  remove,
  replaceFile,
  sizeOf,
} from "../../io/disk.ts";
import { StartError } from "../../io/serving/start-error.ts";
import { type AofManifest, partsOf } from "../../log/aof-manifest.ts";
import type { NodeAof } from "./aof/aof.ts";
import type { DataDirectory } from "./data-directory.ts";
import { readRdbHeader } from "./dump-loader.ts";

interface KnownDump {
  readonly content: string;
  readonly changedAtMs: number;
  /** `AofFiles.end` when the file was saved. The file has all writes while the AOF still ends there. */
  readonly aofEnd: string | undefined;
}

interface Content {
  /** By `dbfilename`. */
  readonly dumps: Readonly<Record<string, KnownDump>>;
  /** If the manifest has another time, the whole directory was copied, and the times of the dumps prove nothing. */
  readonly manifestAtMs: number;
  /** The creation time in the header of a save that may have replaced the RDB file since. */
  readonly savingSeconds: number | undefined;
}

interface DumpRecordParts {
  readonly config: Config;
  readonly dataDirectory: DataDirectory;
  readonly aof: NodeAof;
}

export class DumpRecord {
  #dumps: Record<string, KnownDump> = {};
  #saving: { readonly seconds: number; readonly aofEnd: string | undefined } | undefined;
  /** The manifest when the record was last written. */
  #manifest: AofManifest | undefined;

  constructor(private readonly parts: DumpRecordParts) {
    parts.config.onChange("appendonly", (isOn) => isOn || this.#remove());
    parts.config.onChange("dbfilename", () => {
      this.#dumps[this.#name] ??= { content: "", changedAtMs: 0, aofEnd: undefined };
      this.#write();
    });
  }

  /** True if the AOF was last written by a node that never had this `dbfilename`. */
  get isForOtherDump(): boolean {
    const content = this.#read();
    return content !== undefined && !Object.hasOwn(content.dumps, this.#name);
  }

  /**
   * Returns true if the RDB file has replaced the opened AOF. Throws a StartError if only the operator can know that.
   * @param isAofImplied true if no directive asks for the AOF, so that the last run may not have used it
   */
  supersedesAof(isAofImplied: boolean): boolean {
    const { files } = this.parts.aof;
    const path = this.#dumpPath;
    const last = partsOf(files.manifest).at(-1);
    if (last === undefined || this.#name === "" || !exists(path)) return false;
    const { createdSeconds, newerThan } = readRdbHeader(path);
    if (newerThan !== undefined && newerThan === files.fingerprint) return true;
    if (!this.parts.dataDirectory.isDurable) return false;
    const basePath = files.manifest.base && files.pathOf(files.manifest.base);
    const secondsAfterBase = basePath ? createdSeconds - readRdbHeader(basePath).createdSeconds : NaN;
    if (exists(this.#path)) {
      const content = this.#read();
      if (content === undefined || this.#isKnown(content)) return false;
    } else if (newerThan === undefined) {
      // Redis does not mark a file that it saves without its AOF.
      if (!isAofImplied) return false;
      if (createdSeconds * 1000 > changedAtMs(files.pathOf(last))) return true;
      // A base that has changed since the save is newer than the dump, unless a copy has changed its time.
      const isBaseOlder = basePath === undefined || changedAtMs(basePath) < createdSeconds * 1000;
      if (isBaseOlder || secondsAfterBase <= 0 || Number.isNaN(createdSeconds)) return false;
      throw new StartError(
        `${path} may be newer than the AOF in ${files.directory}, because a copy may have changed the times of the files. Set appendonly yes if their server had the AOF on, or else appendonly no`,
      );
    } else {
      // A copy of the directory has another fingerprint, so only a later base proves that the AOF was on again.
      if (!(secondsAfterBase >= 0)) return false;
      if (isAofImplied && secondsAfterBase > 0 && newerThan.endsWith(`-${sizeOf(files.pathOf(last))}`))
        return true;
    }
    throw new StartError(
      `${path} was not saved with the AOF in ${files.directory}, and only one of them can be loaded. To load the RDB file, move ${this.#aofFiles} away. To load the AOF, move ${path} away`,
    );
  }

  /** Call before a start without the AOF. Throws a StartError if the last run left writes that only its AOF has. */
  requireCurrentDump(): void {
    const { files } = this.parts.aof;
    const content = this.#read();
    const known = content?.dumps[this.#name];
    if (known === undefined || files.end === undefined || files.end === known.aofEnd) return;
    const isReplaced = exists(this.#dumpPath) && !this.#isKnown(content!);
    if (isReplaced || files.isUsedByOtherNode()) return;
    throw new StartError(
      `the AOF is off, but ${files.directory} has writes that no RDB file has. To keep them, start with appendonly yes; CONFIG SET appendonly no then turns the AOF off. To start without them, move ${this.#aofFiles} away`,
    );
  }

  /** Call when the node has loaded its data and opened the AOF, if that is on. */
  onLoaded(isFromAof: boolean): void {
    this.#dumps = { ...this.#read()?.dumps };
    this.#accept(isFromAof ? this.#dumps[this.#name]?.aofEnd : this.parts.aof.files.end);
  }

  /** Call before the new file can replace the old one. */
  onSaving(createdAtMs: number): void {
    const { aof } = this.parts;
    const isOn = aof.state === "on";
    this.#saving = { seconds: Math.floor(createdAtMs / 1000), aofEnd: isOn ? aof.files.end : undefined };
    if (isOn) this.#write();
    else if (this.#read()?.dumps[this.#name] !== undefined) this.#remove();
  }

  onSaved(): void {
    const aofEnd = this.#saving?.aofEnd;
    this.#saving = undefined;
    this.#accept(aofEnd);
  }

  /** Follows a rewrite of the AOF. */
  update(): void {
    if (this.#manifest !== this.parts.aof.files.manifest) this.#write();
  }

  #accept(aofEnd: string | undefined): void {
    if (!this.parts.dataDirectory.isDurable) return;
    const path = this.#dumpPath;
    this.#dumps[this.#name] = { content: contentOf(path), changedAtMs: changedAtMs(path), aofEnd };
    this.#write();
  }

  #isKnown({ dumps, manifestAtMs, savingSeconds }: Content): boolean {
    const path = this.#dumpPath;
    if (readRdbHeader(path).createdSeconds === savingSeconds) return true;
    const known = dumps[this.#name];
    const isCopiedDirectory = manifestAtMs !== changedAtMs(this.parts.aof.files.manifestPath);
    return (
      known?.content === contentOf(path) && (isCopiedDirectory || known.changedAtMs === changedAtMs(path))
    );
  }

  /** Returns undefined if the record is missing or damaged. */
  #read(): Content | undefined {
    try {
      const content = JSON.parse(isFile(this.#path) ? readText(this.#path) : "") as Content;
      return content.dumps instanceof Object ? content : undefined;
    } catch {
      return undefined;
    }
  }

  #write(): void {
    const { aof, dataDirectory } = this.parts;
    if (aof.state !== "on" || !dataDirectory.isDurable || this.#dumps[this.#name] === undefined) return;
    this.#manifest = aof.files.manifest;
    const manifestAtMs = changedAtMs(aof.files.manifestPath);
    const content: Content = { dumps: this.#dumps, manifestAtMs, savingSeconds: this.#saving?.seconds };
    // An outdated record would stop the next start.
    if (problemOf(() => replaceFile(this.#path, JSON.stringify(content), false)) !== undefined)
      this.#remove();
  }

  #remove(): void {
    problemOf(() => exists(this.#path) && remove(this.#path));
  }

  get #name(): string {
    return this.parts.config.path("dbfilename");
  }

  get #dumpPath(): string {
    return absolute(this.#name, this.parts.dataDirectory.path);
  }

  get #path(): string {
    return absolute(`${this.parts.config.path("appendfilename")}.dump`, this.parts.dataDirectory.path);
  }

  get #aofFiles(): string {
    return `${absolute(this.parts.config.path("appendfilename"), this.parts.aof.files.directory)}.*`;
  }
}

/** Distinguishes the RDB files of a node without reading them whole. */
function contentOf(path: string): string {
  let content = "";
  problemOf(() => (content = isFile(path) ? `${readRdbHeader(path).createdSeconds}-${sizeOf(path)}` : ""));
  return content;
}
