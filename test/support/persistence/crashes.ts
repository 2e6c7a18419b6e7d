// Crash simulation for persistence tests. It intercepts node:fs and, after every call that changes the disk,
// copies the directory as two kinds of crash would leave it:
//
// - "kill": the process dies, and all written data survives.
// - "power": the machine loses power, and only the synced part of each file survives.
//
// Directory changes (create, rename, delete) are assumed to reach the disk in order, as on a journaling file
// system, where any sync persists all earlier directory changes.
import { mock, spyOn } from "bun:test";
import * as live from "node:fs";
import { join } from "node:path";
import { WaitableSync } from "../../../src/io/append-file/limited-sync.ts";
import type { Scope } from "../cleanup.ts";
import { tempDir } from "../temp.ts";

export interface Crash {
  readonly cause: "kill" | "power";
  /** The last file system call before the crash. */
  readonly after: string;
  /** A copy of the directory as the crash would leave it. */
  readonly directory: string;
}

type Done = (error: Error | null) => void;

/** The real node:fs functions, captured before they are mocked. */
const fs = { ...live };

/**
 * Calls `run`, which writes files under `directory`, and simulates a crash after each change to the disk.
 * @param onCrash called synchronously for each distinct state that a crash could leave, as soon as that state
 * arises
 */
export async function withCrashes(
  scope: Scope,
  directory: string,
  onCrash: (crash: Crash) => void,
  run: () => Promise<void>,
): Promise<void> {
  const states = new States(scope, directory, onCrash);
  const watched = watchedCalls(states);
  await mock.module("node:fs", () => ({ ...watched, default: watched }));
  // The kernel's asynchronous fsync would bypass node:fs.
  using _ = spyOn(WaitableSync.prototype, "begin").mockReturnValue(false);
  try {
    await run();
  } finally {
    states.isOver = true; // an asynchronous call may still complete later
    await mock.module("node:fs", () => fs);
  }
}

/** Computes the crash states of a directory and skips those already reported. */
class States {
  isOver = false;
  /** Number of synced bytes, by inode. */
  readonly #synced = new Map<number, number>();
  readonly #seen = new Set<string>();

  constructor(
    private readonly scope: Scope,
    private readonly directory: string,
    private readonly onCrash: (crash: Crash) => void,
  ) {
    for (const name of this.#files()) {
      const { ino, size } = fs.statSync(join(directory, name));
      this.#synced.set(ino, size);
    }
  }

  /** Records that the first `size` bytes of an open file are synced. */
  synced(file: number, size: number): void {
    const { ino } = fs.fstatSync(file);
    this.#synced.set(ino, Math.max(this.#synced.get(ino) ?? 0, size));
  }

  /** Reports the crash states that follow the call described by `after`. */
  capture(after: string): void {
    if (this.isOver) return;
    const left = this.#files().map((name) => {
      const path = join(this.directory, name);
      const { ino, mtime } = fs.statSync(path);
      return { name, mtime, bytes: fs.readFileSync(path), syncedBytes: this.#synced.get(ino) ?? 0 };
    });
    this.#report({ cause: "kill", after }, left);
    const synced = left.map(({ name, mtime, bytes, syncedBytes }) => ({
      name,
      mtime,
      bytes: afterReboot(bytes.subarray(0, syncedBytes)),
    }));
    this.#report({ cause: "power", after }, synced);
  }

  #files(): string[] {
    return (fs.readdirSync(this.directory, { recursive: true }) as string[]).filter(
      (name) => !/\.(?:log|lock)$/.test(name) && fs.lstatSync(join(this.directory, name)).isFile(),
    );
  }

  #report(
    crash: Omit<Crash, "directory">,
    files: readonly { readonly name: string; readonly mtime: Date; readonly bytes: Uint8Array }[],
  ): void {
    const fingerprint = String(
      Bun.hash(files.map(({ name, bytes }) => `${name} ${Bun.hash(bytes)}`).join("\n")),
    );
    if (this.#seen.has(fingerprint)) return;
    this.#seen.add(fingerprint);
    const directory = tempDir(this.scope);
    for (const { name, mtime, bytes } of files) {
      fs.mkdirSync(join(directory, name, ".."), { recursive: true });
      fs.writeFileSync(join(directory, name), bytes);
      fs.utimesSync(join(directory, name), mtime, mtime);
    }
    this.onCrash({ ...crash, directory });
  }
}

/**
 * Path of the Linux boot ID, which changes on every boot. slotmesh writes this ID at the start of a journal
 * file (src/io/append-file/sync-journal.ts), and compares it during recovery to detect a machine crash. A
 * simulated power failure must therefore change the ID in that file.
 */
const BOOT_ID_PATH = "/proc/sys/kernel/random/boot_id";

/**
 * Simulates a reboot for one file. If the file starts with the current boot ID, returns a copy with a
 * different ID.
 */
export function afterReboot(bytes: Buffer): Buffer {
  const run = fs.existsSync(BOOT_ID_PATH) ? fs.readFileSync(BOOT_ID_PATH, "latin1").trim() : "";
  if (run === "" || !bytes.toString("latin1", 0, run.length).startsWith(run)) return bytes;
  return Buffer.concat([Buffer.alloc(run.length, "x"), bytes.subarray(run.length)]);
}

const CHANGES = [
  "mkdirSync",
  "openSync",
  "writeSync",
  "writevSync",
  "renameSync",
  "rmSync",
  "truncateSync",
  "ftruncateSync",
] as const;

/** Returns node:fs wrapped so that each call that changes the disk captures the crash states. */
function watchedCalls(states: States): Record<string, unknown> {
  const watched: Record<string, unknown> = { ...fs };
  const watch = (name: string, call: (...args: never[]) => unknown): void => {
    watched[name] = (...args: never[]): unknown => {
      const result = call(...args);
      states.capture(`${name} ${args.filter((arg) => typeof arg === "string").join(" ")}`);
      return result;
    };
  };
  for (const name of CHANGES) watch(name, fs[name] as never);
  for (const name of ["fsyncSync", "fdatasyncSync"] as const)
    watch(name, (file: number) => states.synced(file, fs.fstatSync(file).size));
  for (const name of ["fsync", "fdatasync"] as const)
    watched[name] = (file: number, done: Done): void => {
      const { size } = fs.fstatSync(file);
      fs[name](file, (error) => {
        states.synced(file, size);
        states.capture(name);
        done(error);
      });
    };
  return watched;
}
