// Tests `user` lines: how they combine with requirepass and included files, and how CONFIG REWRITE saves them.
import { describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { writeLines } from "../../../src/sentinel/configuration.ts";
import { rewriteConfiguration } from "../../../src/config/rewrite.ts";
import { formatUserLine } from "../../../src/acl/acl-file.ts";
import { commandTable } from "../../../src/commands/families.ts";
import type { Config } from "../../../src/config/config.ts";
import { configuredUsers } from "../../../src/config/users.ts";
import { readState } from "../../../src/server/sentinel/role.ts";
import { failure, fromFile, start } from "../../support/config/configuration.ts";

const HASH = `#${new Bun.CryptoHasher("sha256").update("secret").digest("hex")}`;
const ALL = "~* &* +@all";
const usersOf = (config: Config) => configuredUsers(config, commandTable);
const accepted = (config: Config, name = "default") =>
  ["secret", "newer", "other"]
    .filter((password) => usersOf(config).authenticate(name, Buffer.from(password)))
    .join(" ");

/**
 * Minimal configuration files as several Redis and Valkey versions left them after CONFIG REWRITE or SENTINEL
 * FLUSHCONFIG. Ports and `dir` are normalized.
 */
const FIXTURES = readFileSync(
  new URL("../../support/config/rewritten-configurations.txt", import.meta.url),
  "latin1",
);
const REWRITTEN = Array.from(
  FIXTURES.matchAll(/^== (.*)\n([^=]*)/gm),
  ([, name, text]) => [name!, text!] as const,
);

describe("a file that Redis or Valkey has rewritten", () => {
  test("the fixtures cover five versions in seven roles", () => expect(REWRITTEN).toHaveLength(35));

  test.each(REWRITTEN)("%s: loads, and loads again after slotmesh rewrites it", (name, text) => {
    const isSentinel = name.includes("sentinel");
    const flags = isSentinel ? ["--sentinel"] : name.includes("replica") ? ["--cluster-enabled", "no"] : [];
    const first = fromFile(text, ...flags);
    const sentinelLines = isSentinel ? writeLines(readState(first)) : [];
    const rewritten = rewriteConfiguration(text, first, { sentinelLines, users: usersOf(first) });
    expect(rewritten).not.toContain("user default");
    for (const config of [first, fromFile(rewritten, ...flags)]) {
      expect(config.text("requirepass")).toBe(name.includes("requirepass") ? "secret" : "");
      expect(usersOf(config).requiresAuthentication).toBe(name.includes("requirepass"));
      expect(config.text("replicaof")).toBe(name.includes("replica") ? "127.0.0.1 7001" : "");
      if (isSentinel) expect(text).toContain(`sentinel myid ${readState(config).id}`);
    }
  });

  test("Valkey's name for master-reboot-down-after-period is accepted", () => {
    const text = "sentinel monitor m 127.0.0.1 7001 2\nSENTINEL primary-reboot-down-after-period m 500\n";
    const config = fromFile(text, "--sentinel");
    const rewritten = rewriteConfiguration(text, config, { sentinelLines: writeLines(readState(config)) });
    expect(rewritten.match(/.*reboot.*/g)).toEqual(["sentinel master-reboot-down-after-period m 500"]);
  });
});

test.each([
  ["user default on nopass allkeys allchannels allcommands", "secret newer other"],
  [`user default on nopass ${ALL}\nrequirepass secret`, "secret"],
  [`user default on ${HASH} ${ALL}`, "secret"],
  [`requirepass secret\nuser default on ${HASH} ${ALL}\nrequirepass newer`, "newer"],
  [`requirepass secret\nuser default on ${HASH} ${ALL}\nrequirepass ""`, "secret"],
  [`requirepass secret\nuser default on ${HASH} >other ${ALL}`, "secret other"],
  [`requirepass other\nuser default on >secret ${ALL}`, "secret"],
  ["requirepass secret\nuser default off", ""],
])("with %p, the default user accepts %p", (text, passwords) => {
  expect(accepted(fromFile(text))).toBe(passwords);
});

test("acl-pubsub-default applies to the lines before it", () => {
  const line = "user default on nopass ~* +@all";
  expect(usersOf(fromFile(line)).default.isRestricted).toBe(true);
  expect(usersOf(fromFile(`${line}\nacl-pubsub-default allchannels`)).default.isRestricted).toBe(false);
});

test.each([
  ["user", "wrong number of arguments"],
  ["user a >hunter2\nuser a >hunter2", "Duplicate user"],
  ["user a hunter2", "Syntax error"],
  ["user a >hunter2 +nosuch", "'+nosuch': Unknown command"],
  ["user a (+nosuch >hunter2)", "'+nosuch': Unknown command"],
  ["user a <hunter2", "does not exist"],
  ["user a (+get >hunter2", "Unmatched parenthesis"],
  ['user a "+select|0 +@all"', "Syntax error"],
  ["user a %~key", "Syntax error"],
  ["user a db=-1", "database ID is out of range"],
  ['user "a b" >hunter2', "Usernames can't contain spaces"],
  ["user a >hunter2\naclfile users.acl", "cannot be combined"],
  ['user a ">hunter2', "Unbalanced quotes"],
  ["requirepass hunter2 x", "wrong number of arguments"],
  ["requirepas hunter2", "did you mean"],
  ["masterath hunter2", "did you mean"],
  ["requirepassword hunter2", "Bad directive"],
])("%p is rejected without showing the password", (text, reason) => {
  const message = failure(() => usersOf(fromFile(text)));
  expect(message).toContain(reason);
  expect(message).not.toContain("hunter2");
});

describe("CONFIG REWRITE", () => {
  test.each([
    ["default", ["nopass"]],
    ["default", [">other", "-flushall"]],
    ["default", ["resetpass", ">other"]],
    ["a", ["off"]],
    ["", ["on"]],
    ['"\xe9', ["~'", "&\\", `(~a) "~b'" +get)`]],
  ])("saves ACL SETUSER %p %p", (name, rules) => {
    const text = "requirepass secret\nuser a on >secret\n";
    const config = fromFile(text);
    const users = usersOf(config);
    users.set(name, rules);
    const restarted = usersOf(fromFile(rewriteConfiguration(text, config, { users })));
    expect(restarted.all().map(formatUserLine)).toEqual(users.all().map(formatUserLine));
  });

  test("overrides only the users of an included file that have changed", () => {
    const text = "include users.conf\n";
    const included = {
      "users.conf": "user kept on >secret\nuser changed on >secret\nuser deleted on >secret",
    };
    const config = start(["c.conf"], { ...included, "c.conf": text });
    const users = usersOf(config);
    users.set("changed", [">newer"]);
    users.delete(["deleted"]);
    const rewritten = rewriteConfiguration(text, config, { users });
    expect(rewritten).not.toContain("kept");
    const restarted = start(["c.conf"], { ...included, "c.conf": rewritten });
    expect(["kept", "changed", "deleted"].map((name) => accepted(restarted, name))).toEqual([
      "secret",
      "secret newer",
      "",
    ]);
  });
});
