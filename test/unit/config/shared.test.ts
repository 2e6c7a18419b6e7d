// Which users and settings apply after a start, for a node with a real configuration file.
import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { commandTable } from "../../../src/commands/families.ts";
import { rewriteConfiguration } from "../../../src/config/rewrite.ts";
import { passwordRuleOf } from "../../../src/config/shared/entries.ts";
import { type StoredSettings, withShared } from "../../../src/config/shared/stored.ts";
import { configure } from "../../../src/config/start.ts";
import { configuredUsers } from "../../../src/config/users.ts";
import { fileScope } from "../../support/cleanup.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
let counter = 0;

function machine(original: string, ...flags: string[]) {
  const dir = tempDir(scope);
  const file = `${dir}/redis.conf`;
  const write = (text = original) => writeFileSync(file, text.replace("DIR", dir));
  write();
  writeFileSync(`${dir}/nodes.conf`, "");
  const start = () => {
    const config = withShared(configure([file, "--dir", dir, ...flags]));
    const users = configuredUsers(config, commandTable);
    const stored = config.shared as StoredSettings;
    stored.onChange = () => stored.write();
    stored.write();
    return {
      config,
      users,
      stored,
      adopt(name: string, ...definition: string[]) {
        stored.adopt([{ name, version: { counter: ++counter, origin: "" }, definition }]);
        if (stored.pending.delete(name)) config.set([[name, definition[0]!]]);
        stored.write();
      },
      rewrite() {
        writeFileSync(file, rewriteConfiguration(readFileSync(file, "utf8"), config, { users }));
        stored.onSaved("configuration");
      },
    };
  };
  return { dir, write, start };
}

test("the original file undoes nothing, although the node had rewritten it before the first change", () => {
  const { start, write } = machine("user revoked on nopass\ntimeout 1\n");
  const node = start();
  node.rewrite();
  node.adopt("acl:users");
  node.users.delete(["revoked"]);
  node.adopt("timeout", "2");
  node.rewrite();
  write();
  const { config, users } = start();
  expect([users.get("revoked"), config.text("timeout")]).toEqual([undefined, "2"]);
});

test("the original file undoes nothing after an earlier edit of an included file", () => {
  const { dir, start, write } = machine("include DIR/more.conf\n");
  writeFileSync(`${dir}/more.conf`, "timeout 1\n");
  start().adopt("maxmemory", "1");
  writeFileSync(`${dir}/more.conf`, "timeout 2\n");
  const node = start();
  node.adopt("timeout", "3");
  node.rewrite();
  write();
  expect(start().config.text("timeout")).toBe("3");
});

test("a user line that was added before its revocation does not apply", () => {
  const { start, write } = machine("");
  const node = start();
  write("user revoked on nopass\n");
  node.adopt("acl:users");
  expect(start().users.get("revoked")).toBeUndefined();
});

test("a revoked user of the command line stays revoked after a rewrite", () => {
  const { start } = machine("", "--user", "revoked", "on", "nopass");
  const node = start();
  node.adopt("acl:users");
  node.users.delete(["revoked"]);
  node.rewrite();
  expect(start().users.get("revoked")).toBeUndefined();
});

test("a node that has rewritten an outdated requirepass does not offer that line to others", () => {
  const { start } = machine("requirepass old\n");
  start().adopt("requirepass", passwordRuleOf("new"));
  const node = start();
  node.rewrite();
  expect(node.stored.offer()).toMatchObject([{ name: "requirepass", edited: [] }]);
  const { rules } = start().users.default;
  expect([rules.hasPassword("old"), rules.hasPassword("new")]).toEqual([false, true]);
});
