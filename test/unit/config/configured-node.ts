// The configuration and the users of a started cluster node, on real files but without sockets.
import { writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { passwordRules, type Users } from "../../../src/acl/users.ts";
import { commandTable } from "../../../src/commands/families.ts";
import type { Config } from "../../../src/config/config.ts";
import { saveAclFile, saveConfiguration } from "../../../src/config/save.ts";
import { passwordRuleOf, USERS, usersOf } from "../../../src/config/shared/entries.ts";
import { type StoredSettings, withShared } from "../../../src/config/shared/stored.ts";
import { configure } from "../../../src/config/start.ts";
import { configuredUsers } from "../../../src/config/users.ts";

let counter = 1000;

export class ConfiguredNode {
  readonly config: Config;
  readonly users: Users;
  readonly stored: StoredSettings;

  constructor(file: string, ...flags: string[]) {
    writeFileSync(`${dirname(file)}/nodes.conf`, "");
    this.config = withShared(configure([file, "--dir", dirname(file), ...flags]));
    this.users = configuredUsers(this.config, commandTable);
    this.stored = this.config.shared as StoredSettings;
    this.stored.onChange = () => this.stored.write();
    this.stored.write();
  }

  adopt(name: string, ...definition: string[]): void {
    const { config, stored, users } = this;
    const entry = { name, version: { counter: ++counter, origin: "" }, definition };
    stored.adopt([entry]);
    if (stored.pending.delete(name)) config.set([[name, definition[0]!]]);
    if (name === USERS)
      users.replaceAll(new Map(usersOf(entry, users.environment)).set("default", users.default.rules));
    stored.write();
  }

  /** Like CONFIG SET. */
  setLocally(name: string, value: string): void {
    this.config.set([[name, value]]);
    if (name === "requirepass") this.users.set("default", passwordRules(value));
  }

  /** Like `slotmesh config set requirepass`. */
  setPassword(password: string): void {
    this.setLocally("requirepass", password);
    this.adopt("requirepass", passwordRuleOf(password));
    this.adopt("masterauth", password);
  }

  rewrite(): void {
    saveConfiguration(this.config, this.users);
  }

  saveUsers(): void {
    saveAclFile(this.config, this.users);
  }
}
