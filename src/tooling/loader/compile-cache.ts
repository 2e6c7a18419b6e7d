// Keeps V8's bytecode for one file in node_modules/.cache/slotmesh, with one cache file per major version of Node.
// Node's own compile cache would apply to the whole application, and saves less time.
//
// A cache file is a key, followed by the bytecode twice. V8 does not verify bytecode, and can crash if it is
// damaged. Comparing two copies takes less time than loading a built-in module that has a checksum. It also
// detects a file that is still being written, so there are no temporary files that a killed process could leave.
import type * as Fs from "node:fs";
import type * as Path from "node:path";
import type * as Vm from "node:vm";

const WRITABLE_BY_OTHERS = 0o022;

const isTrusted = ({ uid, mode }: Fs.Stats): boolean =>
  uid === process.geteuid!() && (mode & WRITABLE_BY_OTHERS) === 0;

export class CompileCache {
  /** The script, if it was compiled without the cache and is not saved yet. */
  #unsaved: Vm.Script | undefined;

  private constructor(
    private readonly fs: typeof Fs,
    private readonly source: string,
    private readonly folder: string,
    private readonly key: string,
  ) {}

  /**
   * Returns undefined if the cache is disabled or has no safe place. Call it before reading `source`.
   * @param build an ASCII text that identifies the build
   */
  static of(source: string, build: string, fs: typeof Fs, path: typeof Path): CompileCache | undefined {
    // Windows has no user IDs with which to check the owner of a file.
    if (process.env["NODE_DISABLE_COMPILE_CACHE"] || process.geteuid === undefined) return undefined;
    // A checkout or a linked package is outside node_modules, and has such a folder itself.
    const modules = /^.*\/node_modules(?=\/)/.exec(source)?.[0] ?? path.join(source, "../../node_modules");
    // V8 compares only the length of the source. The file's time reveals a patch that keeps the length.
    const key = [build, fs.statSync(source).mtimeMs, process.version, process.arch, "\n"].join();
    // V8 needs aligned bytecode, or else it makes a copy.
    return new CompileCache(fs, source, `${modules}/.cache/slotmesh`, key.padEnd(256));
  }

  get #file(): string {
    return `${this.folder}/node-${parseInt(process.versions.node)}.bin`;
  }

  /** Runs `code`, the text of the source file, and returns its value. */
  run(code: string, vm: typeof Vm): unknown {
    const cachedData = this.#read();
    const script = new vm.Script(code, { filename: this.source, ...(cachedData && { cachedData }) });
    if (script.cachedDataRejected !== false) this.#unsaved = script;
    return script.runInThisContext();
  }

  /** Saves the bytecode of all functions that have run so far, unless the cache was valid. Never throws. */
  save(): void {
    const { fs, folder, key } = this;
    const script = this.#unsaved;
    if (script === undefined) return;
    this.#unsaved = undefined;
    try {
      // Files that root creates in a user's project would prevent that user from removing node_modules.
      const parent = folder.slice(0, folder.lastIndexOf("/"));
      if (fs.statSync(parent.slice(0, parent.lastIndexOf("/"))).uid !== process.geteuid!()) return;
      fs.mkdirSync(parent, { recursive: true });
      fs.mkdirSync(folder, { recursive: true, mode: 0o755 });
      if (!isTrusted(fs.lstatSync(folder))) return;
      fs.rmSync(this.#file, { force: true });
      this.#withFile("wx", (file) => {
        const bytecode = script.createCachedData();
        for (const part of [key, bytecode, bytecode]) fs.writeFileSync(file, part);
      });
    } catch {
      // The disk is read-only or full, or another process is saving the cache.
    }
  }

  #read(): Buffer | undefined {
    const { fs, key } = this;
    try {
      if (!isTrusted(fs.lstatSync(this.folder))) return undefined;
      // Check the open file, because its path could be replaced after a check.
      const bytes = this.#withFile("r", (file) =>
        isTrusted(fs.fstatSync(file)) ? fs.readFileSync(file) : undefined,
      );
      if (bytes?.toString("latin1", 0, key.length) !== key) return undefined;
      const middle = (key.length + bytes.length) >>> 1;
      const bytecode = bytes.subarray(key.length, middle);
      return bytecode.length > 0 && bytecode.equals(bytes.subarray(middle)) ? bytecode : undefined;
    } catch {
      return undefined;
    }
  }

  #withFile<Result>(flags: string, use: (file: number) => Result): Result {
    const file = this.fs.openSync(this.#file, flags, 0o644);
    try {
      return use(file);
    } finally {
      this.fs.closeSync(file);
    }
  }
}
