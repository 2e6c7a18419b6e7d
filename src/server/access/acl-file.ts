// ACL LOAD and ACL SAVE. Both throw a ReplyError on failure, and then change nothing.
import type { Users } from "../../acl/users.ts";
import { toUnicode } from "../../base/byte-text.ts";
import type { Config } from "../../config/config.ts";
import { saveAclFile } from "../../config/save.ts";
import { readConfiguredAclFile } from "../../config/users.ts";
import { problemOf } from "../../io/disk.ts";
import type { Log } from "../../io/serving/log.ts";
import { ReplyError } from "../../resp/errors.ts";

const NO_FILE =
  "ERR This Redis instance is not configured to use an ACL file. You may want to specify users via the ACL " +
  "SETUSER command and then issue a CONFIG REWRITE (assuming you have a Redis configuration file set) in " +
  "order to store users in the Redis configuration.";
const NOT_LOADED = "WARNING: ACL errors detected, no change to the previously active ACL rules was performed";
const NOT_SAVED =
  "ERR There was an error trying to save the ACLs. Please check the server logs for more information";

export class NodeAclFile {
  constructor(
    private readonly users: Users,
    private readonly config: Config,
    private readonly log: Log,
  ) {}

  load(): void {
    if (this.config.text("aclfile") === "") throw new ReplyError(NO_FILE);
    const { users, errors, warnings } = readConfiguredAclFile(this.users.environment, this.config);
    if (errors.length > 0) throw new ReplyError(`ERR ${errors.join(" ")} ${NOT_LOADED}`);
    for (const warning of warnings) this.log.warn(toUnicode(warning));
    this.users.replaceAll(this.config.shared?.usersOver(users, this.users.environment, false) ?? users);
    this.config.shared?.onUsersLoaded();
  }

  save(): void {
    if (this.config.text("aclfile") === "") throw new ReplyError(NO_FILE);
    const problem = problemOf(() => saveAclFile(this.config, this.users));
    if (problem === undefined) return;
    this.log.warn(`ACL SAVE failed: ${problem.path}: ${problem.reason}`);
    throw new ReplyError(NOT_SAVED);
  }
}
