// The configuration file and the ACL file of a node: their content as the node has loaded it, and their edits.
import { userLinesOf } from "../../acl/acl-file.ts";
import { DEFAULT_USER } from "../../acl/users.ts";
import { commandTable } from "../../commands/families.ts";
import { withoutByteOrderMark } from "../../base/file-encoding.ts";
import type { Config, SavedFile } from "../config.ts";
import { type ConfigSnapshot, initialSnapshot, readRegularFile, readSnapshot, tryRead } from "../snapshot.ts";
import { aclEnvironment, aclFilePath } from "../users.ts";
import { Edits, type StoredEdits } from "./edits.ts";
import { REQUIREPASS } from "./entries.ts";
import { readDirectives, type Reading, readUsers } from "./lines.ts";

type Both<T> = Record<"directives" | "users", T>;

export class OperatorFiles {
  /** The configuration as the node last loaded or saved it. */
  snapshot: ConfigSnapshot;
  /** Undefined until `edits` is used, because a node without entries starts faster without node:crypto. */
  tracked: Both<Edits> | undefined;
  readonly passwordFlag: string | undefined;
  #aclText: string | undefined;

  constructor(private readonly config: Config) {
    this.snapshot = initialSnapshot(config);
    this.#aclText = this.#readAclFile();
    this.passwordFlag = config.flagged.has(REQUIREPASS) ? config.text(REQUIREPASS) : undefined;
  }

  get edits(): Both<Edits> {
    return this.tracked ?? this.track();
  }

  track(stored?: Both<StoredEdits>): Both<Edits> {
    return (this.tracked = {
      directives: new Edits(this.directiveLines(), stored?.directives),
      users: new Edits(this.userLines(), stored?.users),
    });
  }

  get usersFile(): SavedFile {
    return this.config.text("aclfile") === "" ? "configuration" : "aclfile";
  }

  /** True if a `user` line defines the default user, and not only `requirepass`. */
  get hasDefaultUserLine(): boolean {
    const { userLines } = this.snapshot[this.edits.users.shadowed.has(DEFAULT_USER) ? "included" : "all"];
    const aclLines = userLinesOf(withoutByteOrderMark(this.#aclText ?? ""));
    return userLines.effective.has(DEFAULT_USER) || aclLines.some(({ name }) => name === DEFAULT_USER);
  }

  directiveLines(): Reading {
    return readDirectives(this.snapshot);
  }

  userLines(snapshot = this.snapshot, aclText = this.#aclText): Reading {
    return readUsers(snapshot, aclText, this.passwordFlag, aclEnvironment(commandTable, this.config));
  }

  /** Reads the files without applying them. Doing so before each change orders edits and changes without a clock. */
  findEdits(snapshot = readSnapshot(this.config, true)): void {
    const { directives, users } = this.edits;
    const aclText = this.#readAclFile();
    if (snapshot !== undefined) directives.read(readDirectives(snapshot));
    if ((this.usersFile === "aclfile" ? aclText : snapshot) !== undefined)
      users.read(this.userLines(snapshot, aclText));
  }

  /** Called after the node has loaded or saved the file. */
  reload(file: SavedFile): void {
    if (file === "aclfile") this.#aclText = this.#readAclFile() ?? this.#aclText;
    else this.snapshot = readSnapshot(this.config) ?? this.snapshot;
  }

  #readAclFile(): string | undefined {
    return this.usersFile === "aclfile"
      ? tryRead(() => readRegularFile(aclFilePath(this.config)))
      : undefined;
  }
}
