// The directory of `slotmesh init`. Each file appears atomically, so a repeated run completes an interrupted one.
import { OperatorError } from "../../client/errors.ts";
import { fileLines } from "../../config/file-text.ts";
import {
  absolute,
  attempt,
  directoryOf,
  exists,
  listDirectory,
  makeDirectory,
  setMode,
} from "../../io/disk.ts";
import { updatePrivateFile } from "../../io/files/private-file.ts";
import { lockFile } from "../../io/lock.ts";
import { readEditedFile } from "../../io/files/edited-file.ts";

export const PLAN_FILE = "init.flags";
const LOCK_FILE = "init.lock";

/** Names are relative to the directory, and texts are byte strings. Every method may throw a DiskError. */
export class InitDirectory {
  /** The files that this run has created or replaced. */
  readonly written = new Set<string>();

  constructor(readonly path: string) {}

  /** Creates the directory if necessary, and locks it until the process exits. */
  open(): void {
    const names = listDirectory(this.path).filter((name) => name !== "lost+found");
    if (names.length > 0 && !names.some((name) => name === LOCK_FILE || name === PLAN_FILE))
      throw new OperatorError(
        `${this.path} has files that slotmesh init has not written: name a new directory`,
      );
    makeDirectory(this.path);
    if (names.length === 0) setMode(this.path, 0o700);
    const lock = this.pathOf(LOCK_FILE);
    if (attempt(lock, () => lockFile(lock)) === undefined)
      throw new OperatorError(`another slotmesh init is using ${this.path}`);
  }

  pathOf(name: string): string {
    return absolute(name, this.path);
  }

  /** Returns undefined for a missing file, and for an empty one, which an interrupted `write` leaves. */
  read(name: string): string | undefined {
    return (exists(this.pathOf(name)) && readEditedFile(this.pathOf(name))) || undefined;
  }

  /** Throws an OperatorError if the file is missing. */
  require(name: string): string {
    const text = this.read(name);
    if (text !== undefined) return text;
    throw new OperatorError(`${this.pathOf(name)} is missing: put it back, because the hosts depend on it`);
  }

  /** Returns the file's text. Calls `create` only if the file is missing. */
  keep(name: string, create: () => string): string {
    return this.read(name) ?? this.write(name, create());
  }

  /** Adds lines to an existing file, with the file's line endings. */
  append(name: string, lines: readonly string[]): void {
    if (lines.length === 0) return;
    const text = this.require(name);
    if (text.includes("\0"))
      throw new OperatorError(
        `${this.pathOf(name)} has a mixed or unknown encoding: save it as UTF-8, and repeat the command`,
      );
    this.write(name, [...fileLines(text), ...lines, ""].join(text.includes("\r\n") ? "\r\n" : "\n"));
  }

  /** Only the owner can read a new file, unless it is a certificate. */
  write(name: string, text: string): string {
    if (this.read(name) === text) return text;
    const path = this.pathOf(name);
    makeDirectory(directoryOf(path));
    updatePrivateFile(path, text);
    if (name.endsWith(".crt")) setMode(path, 0o644);
    this.written.add(name);
    return text;
  }
}
