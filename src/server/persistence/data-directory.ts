// The directory that contains the RDB file and the AOF. `CONFIG SET dir` changes it at run time.
import type { Config } from "../../config/config.ts";
import { ConfigError } from "../../config/kinds.ts";
import { absolute, checkDirectoryAccess } from "../../io/disk.ts";
import { LOADING } from "../../resp/errors.ts";
import { Emitter } from "../base/emitter.ts";
import type { Conditions } from "../base/conditions.ts";

export class DataDirectory {
  /** Absolute. */
  path: string;
  readonly changed = new Emitter();

  /**
   * @param initialPath `dir` at startup, absolute. `cluster-config-file` stays relative to it.
   * @param isDurable false for a temporary directory: no other node uses it, and it need not survive a crash
   */
  constructor(
    config: Config,
    conditions: Conditions,
    readonly initialPath: string,
    readonly isDurable: boolean,
  ) {
    this.path = initialPath;
    config.onChange("dir", () => {
      if (conditions.isLoading) throw LOADING;
      const value = config.path("dir");
      const path = absolute(value, this.path);
      const error = value === "" ? "No such file or directory" : checkDirectoryAccess(path);
      if (error !== undefined) throw new ConfigError(error);
      this.path = path;
      config.recordPath("dir", path);
      this.changed.emit();
    });
  }
}
