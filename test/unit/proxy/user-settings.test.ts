// Tests the settings that define a pool's users and its credentials for the shards.
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type PoolSettings, readSettings } from "../../../src/proxy/config/settings.ts";
import { fileScope } from "../../support/cleanup.ts";
import { tempDir } from "../../support/temp.ts";

const directory = tempDir(fileScope());
writeFileSync(join(directory, "users.acl"), "user filed on >hunter2\n");
const read = (lines: string): PoolSettings =>
  readSettings(`a:\n  listen: h:1\n  servers: [h:1:1]\n  ${lines}\n`, join(directory, "proxy.yml"))[0]!;

test.each([
  ["", "on nopass"],
  ["redis_user: proxy\n  redis_auth: x", "on"],
  ["redis_auth: x\n  users: {}", "off"],
  ["acl_file: users.acl", "off"],
  ["redis_auth: x\n  users: { default: on nopass }", "on nopass"],
])("with %j, the default user is %s", (lines, flags) => {
  expect(read(lines).users.get("default")!.flags.join(" ")).toBe(`${flags} sanitize-payload`);
});

test.each([
  ['redis_user: proxy\n  redis_auth: ""', "line 4: 'redis_user' requires 'redis_auth'"],
  ["redis_auth: !hunter2", "'redis_auth' has no value"],
  ["redis_auth: !hunter2!", "must be in quotes"],
  ["redis_auth: >hunter2", "line 4"],
  ["redis_auth=hunter2: x", "unknown setting 'redis_auth=...'"],
  ["users:", "'users' must map"],
  ["users: [app on >hunter2]", "'users' must map"],
  ["users: { app on >hunter2 }", "'users' must map"],
  ["users:\n    app: on hunter2", "line 5: 'users': Syntax error"],
  ["users:\n    app: on >hunter2 +nosuch", "'+nosuch'"],
  [`users:\n    app: on +@all #${"a".repeat(64)} -del`, "put the rules in quotes"],
  ["users: { filed: on }\n  acl_file: users.acl", "'filed' is also defined in 'acl_file'"],
  ['acl_file: ""', "'acl_file' has no value"],
  ["acl_file: missing.acl", "line 4: 'acl_file': Error loading ACLs"],
])("%j is refused without showing a password", (lines, error) => {
  expect(() => read(lines)).toThrow(error);
  expect(() => read(lines)).not.toThrow("hunter2");
});
