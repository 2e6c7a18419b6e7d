// Gives cluster nodes that share a directory separate data files. A node is identified by its
// `cluster-config-file`. The first node that writes `dump.rdb` owns that name and records its config file in
// the first line of `dump.rdb.lock`. Every other node derives a name from its config file, such as
// `dump-nodes-7001.rdb`. The same applies to `appendonly.aof`.
import { basename, extname, isAbsolute, relative } from "node:path";
import { toUnicode } from "../../base/byte-text.ts";
import type { Config } from "../../config/config.ts";
import {
  absolute,
  appendDurably,
  exists,
  problemOf,
  readBeforeRewrite,
  truncate,
  versionOf,
} from "../../io/disk.ts";
import { digest } from "../../io/hash.ts";
import { lockFile } from "../../io/lock.ts";
import { codeOf } from "../../io/reason.ts";
import type { Log } from "../../io/serving/log.ts";
import type { DataDirectory } from "./data-directory.ts";

export interface DataFileParts {
  readonly config: Config;
  readonly log: Log;
  readonly dataDirectory: DataDirectory;
}

export class DataFileName {
  /** @param hasData whether data is stored under a value of the directive */
  constructor(
    private readonly parts: DataFileParts,
    private readonly directive: "dbfilename" | "appendfilename",
    readonly hasData: (name: string) => boolean,
  ) {}

  /**
   * Switches the directive to the derived name if another node owns the configured one. Disk errors are left
   * to the code that opens the file.
   * @param willWrite true also takes ownership of a name that has no owner
   */
  resolve(willWrite: boolean): void {
    const { config, dataDirectory, log } = this.parts;
    const name = config.path(this.directive);
    if (!dataDirectory.isDurable || !config.flag("cluster-enabled") || name === "") return;
    problemOf(() => {
      if (this.#mayUse(name, willWrite)) return;
      const derived = this.#derive(name);
      log.warn(
        `${name} is reserved for a node with another cluster-config-file in this directory: using ${this.directive} ${derived}`,
      );
      config.recordPath(this.directive, derived);
    });
  }

  #mayUse(name: string, willWrite: boolean): boolean {
    const record = `${absolute(name, this.#dataDirectory)}.lock`;
    const owner = this.#readOwner(record);
    if (owner !== undefined && this.#isThisNode(owner)) return true;
    if (this.hasData(this.#derive(name))) return false;
    if (owner !== undefined && !this.#isGone(owner)) return false;
    if (!willWrite) return true;
    if (owner !== undefined) truncate(record, 0);
    // Of two nodes that start at the same moment, the one whose line comes first wins.
    appendDurably(record, `${relative(this.#dataDirectory, this.#configFile)}\n`);
    return this.#isThisNode(this.#readOwner(record) ?? this.#configFile);
  }

  /** Returns the absolute path of the owner's config file. */
  #readOwner(record: string): string | undefined {
    const [line = ""] = toUnicode(readBeforeRewrite(record)).split("\n");
    return line === "" || line.includes("\0") ? undefined : absolute(line, this.#dataDirectory);
  }

  /** Compares the lock files as well, because two paths may lead to one file. */
  #isThisNode(configFile: string): boolean {
    if (configFile === this.#configFile) return true;
    const version = versionOf(`${configFile}.lock`);
    return version !== "" && version === versionOf(`${this.#configFile}.lock`);
  }

  /** True if the owner's config file was renamed or deleted. A node on its first start has only locked it. */
  #isGone(configFile: string): boolean {
    if (exists(configFile)) return false;
    if (!exists(`${configFile}.lock`)) return true;
    try {
      const lock = lockFile(`${configFile}.lock`);
      lock?.release();
      return lock !== undefined;
    } catch (error) {
      if (codeOf(error) === "") throw error;
      return false;
    }
  }

  #derive(name: string): string {
    const path = relative(this.#dataDirectory, this.#configFile);
    const stem = basename(path, ".conf");
    let label = stem.replaceAll(/[^\w.-]/g, "_").slice(0, 64);
    if (label !== stem || path !== basename(path)) {
      const isOutside = path.startsWith("..") || isAbsolute(path);
      label += `-${digest("sha1", isOutside ? this.#configFile : path).slice(0, 8)}`;
    }
    const extension = extname(name);
    return `${basename(name, extension)}-${label}${extension}`;
  }

  get #dataDirectory(): string {
    return this.parts.dataDirectory.path;
  }

  get #configFile(): string {
    return absolute(this.parts.config.path("cluster-config-file"), this.parts.dataDirectory.initialPath);
  }
}
