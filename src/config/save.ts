// Writes the files of CONFIG REWRITE and ACL SAVE. Both functions throw a DiskError.
import { formatUserLine, userLinesOf } from "../acl/acl-file.ts";
import type { Users } from "../acl/users.ts";
import { bytesOf } from "../base/byte-text.ts";
import { isFile, readBeforeRewrite } from "../io/disk.ts";
import { rewriteFile } from "../io/files/rewrite-file.ts";
import { readEditedFile } from "../io/files/edited-file.ts";
import type { Config } from "./config.ts";
import { rewriteConfiguration } from "./rewrite.ts";
import { aclFilePath } from "./users.ts";

/** The configuration must have a file. */
export function saveConfiguration(config: Config, users: Users, { includesDefaults = false } = {}): void {
  const kept = config.shared?.beforeSave(users);
  const text = rewriteConfiguration(readEditedFile(config.file!, readBeforeRewrite), config, {
    includesDefaults,
    kept,
    users,
  });
  rewriteFile(config.file!, bytesOf(text));
  config.shared?.onSaved("configuration", users);
}

export function saveAclFile(config: Config, users: Users): void {
  const kept = config.shared?.beforeSave(users);
  const path = aclFilePath(config);
  const old = kept !== undefined && isFile(path) ? userLinesOf(readEditedFile(path)) : [];
  const keptLines = old.filter(({ name }) => kept?.hasUser(name)).map(({ line }) => line);
  const changed = users.all().filter(({ name }) => !kept?.hasUser(name));
  rewriteFile(path, bytesOf(`${[...keptLines, ...changed.map(formatUserLine)].join("\n")}\n`));
  config.shared?.onSaved("aclfile", users);
}
