// Random edits, commands, rewrites, redeployments and restarts. The model is a map: the latest change of a value wins.
import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import type { HostPlan } from "../../../src/cli/host/host-plan.ts";
import { writeNodeFiles } from "../../../src/cli/host/node-files.ts";
import { fileLines } from "../../../src/config/file-text.ts";
import { passwordRuleOf } from "../../../src/config/shared/entries.ts";
import { configure } from "../../../src/config/start.ts";
import { fileScope } from "../../support/cleanup.ts";
import { pickSeeds, type Random, seeded } from "../../support/random.ts";
import { tempDir } from "../../support/temp.ts";
import { ConfiguredNode } from "./configured-node.ts";

const scope = fileScope();
const STEPS = 40;
const DIRECTIVES = ["timeout", "min-replicas-to-write", "requirepass"];
const USERS = ["ann", "bob"];
const NAMES = [...DIRECTIVES, ...USERS];
/** A user's value is its password. 0 stands for no line: the default, no password or no user. */
const VALUES = [0, 1, 2, 3];
/** A run has none, one or both of these users, and never changes them. */
const FIXED_USERS = ["node on >node +@all", "admin on >admin +@all"];

/** `in place`: the operator edits what the node has saved. Otherwise the operator deploys a copy of their own. */
const LAYOUTS = ["deployed", "in place", "included", "included by a flag", "host"] as const;
type Layout = (typeof LAYOUTS)[number];

const startOf = (name: string): string => (USERS.includes(name) ? `user ${name} ` : `${name} `);
const linesOf = (name: string, value: number, permissions = ""): string[] =>
  value === 0 ? [] : [startOf(name) + (USERS.includes(name) ? `on >${value}${permissions}` : value)];

/** Writes the lines in any order, with the comments, line ends and encodings that editors produce. */
function writeVariant(random: Random, path: string, lines: readonly string[]): void {
  const padded = [...lines, "", `# ${random.below(100)}`].map((line) => line + random.pick(["", " ", "\t"]));
  const text = random.shuffle(padded).join(random.pick(["\n", "\r\n"]));
  writeFileSync(path, random.pick([text, `\ufeff${text}`, text.replaceAll("\n", "\r\n")]));
}

const readLines = (path: string): string[] =>
  fileLines(readFileSync(path, "latin1")).map((line) => line.trim());

function valueOf({ config, users }: ConfiguredNode, name: string): number {
  if (name === "timeout" || name === "min-replicas-to-write") return Number(config.text(name));
  const user = users.get(name === "requirepass" ? "default" : name);
  return VALUES.find((value) => user?.rules.hasPassword(String(value))) ?? 0;
}

function run(random: Random, layout: Layout, hasAclFile: boolean, isWritable: boolean): void {
  const dir = tempDir(scope);
  const [main, own, aclFile] = [`${dir}/main.conf`, `${dir}/own.conf`, `${dir}/users.acl`];
  // `config set requirepass` refuses nodes with an ACL file.
  const names = NAMES.filter((name) => !hasAclFile || name !== "requirepass");
  const fileOf = (name: string): string => (hasAclFile && USERS.includes(name) ? aclFile : own);
  /** The values in the files that the operator edits. */
  const written = new Map(names.map((name) => [name, random.pick(VALUES)]));
  const model = new Map(written);
  const permissions = new Map<string, string>();
  const fixedUsers = FIXED_USERS.slice(random.below(FIXED_USERS.length + 1));
  const steps = [JSON.stringify([...written, fixedUsers])];
  /** The ACL file before its first save. Restoring one of its lines is the documented exception (shared.test.ts). */
  let ownAclLines: readonly string[] | undefined;

  const deploy = (path: string): void => {
    const lines = [...written].flatMap(([name, value]) =>
      fileOf(name) === path ? linesOf(name, value, permissions.get(name)) : [],
    );
    writeVariant(random, path, [
      ...lines,
      ...(path === fileOf("ann") ? fixedUsers.map((user) => `user ${user}`) : [`aclfile ${aclFile}`]),
    ]);
  };
  const deployAll = (): void => {
    writeFileSync(main, layout === "included" ? `include ${own}\n` : "");
    for (const path of new Set(names.map(fileOf))) deploy(path);
  };
  const start = (): ConfiguredNode => {
    if (layout === "included by a flag") return new ConfiguredNode(main, "--include", own);
    if (layout !== "host") return new ConfiguredNode(layout === "included" ? main : own);
    const config = configure([own]);
    const plan: Partial<HostPlan> = { config, dir, nodeArgs: [own], ports: [7000], shareBytes: 2 ** 30 };
    return new ConfiguredNode(writeNodeFiles(plan as HostPlan)[0]!);
  };
  deployAll();
  let node = start();
  node.adopt("hz", "20");
  /** A node cannot notice an edit that the operator reverts before the node's next change or start. */
  const unnoticed = new Set<string>();
  /** As in Redis, a save overwrites the edits that wait for a restart. */
  const unloaded = new Set<string>();

  const save = (path: string): void => {
    if (!isWritable || unloaded.size > 0) return;
    steps.push(`save ${path}`);
    if (path === own) node.rewrite();
    else {
      ownAclLines ??= readLines(aclFile);
      node.saveUsers();
    }
    // A save gives an edited line the cluster's password.
    for (const name of layout === "in place" ? USERS : []) {
      const line = readLines(path).find((each) => each.startsWith(startOf(name)));
      if (line?.includes(passwordRuleOf(String(model.get(name))))) written.set(name, model.get(name)!);
    }
  };
  /** CONFIG SET or ACL SETUSER on this node alone, followed by a save. */
  const setLocally = (name: string, value: number): void => {
    if (!isWritable || unloaded.size > 0 || model.get(name) === value) return;
    steps.push(`local ${name} ${value}`);
    if (!USERS.includes(name)) node.setLocally(name, String(value || (name === "requirepass" ? "" : 0)));
    else if (value === 0) node.users.retain({ has: (user) => user !== name });
    else node.users.set(name, ["reset", "on", `>${value}`]);
    model.set(name, value);
    written.set(name, value);
    save(fileOf(name));
  };
  const edit = (name: string, value: number): void => {
    if (written.get(name) === value || unnoticed.has(name)) return;
    const path = fileOf(name);
    const added = linesOf(name, value, permissions.get(name));
    const lines = [...readLines(path).filter((line) => !line.startsWith(startOf(name))), ...added];
    if (layout === "in place" && added.some((line) => ownAclLines?.includes(line))) return;
    steps.push(`edit ${name} ${value}`);
    unnoticed.add(name);
    unloaded.add(name);
    model.set(name, value);
    written.set(name, value);
    if (layout === "in place") writeVariant(random, path, lines);
    else deploy(path);
  };
  /** Leaves the password in the line as it is, whether or not a command has replaced it. */
  const editPermissions = (name: string): void => {
    if (written.get(name) === 0) return;
    const [path, pattern] = [fileOf(name), ` ~${steps.length}`];
    steps.push(`permit ${name}${pattern}`);
    unloaded.add(name);
    permissions.set(name, pattern);
    if (layout !== "in place") return deploy(path);
    const lines = readLines(path).map((line) => (line.startsWith(startOf(name)) ? line + pattern : line));
    writeVariant(random, path, lines);
  };
  const command = (name: string, value: number): void => {
    steps.push(`command ${name} ${value}`);
    unnoticed.clear();
    model.set(name, value);
    const users = USERS.flatMap((user) => linesOf(user, model.get(user)!)).map((line) =>
      line.slice("user ".length),
    );
    if (USERS.includes(name)) node.adopt("acl:users", ...fixedUsers, ...users);
    else if (name === "requirepass") node.setPassword(String(value || ""));
    else node.adopt(name, String(value));
  };
  const redeploy = (): void => {
    steps.push("redeploy");
    deployAll();
  };
  const restart = (): void => {
    steps.push("restart");
    unnoticed.clear();
    unloaded.clear();
    node = start();
    expect(new Map(names.map((name) => [name, valueOf(node, name)])), steps.join("; ")).toEqual(model);
  };

  for (let step = 0; step < STEPS; step++)
    random.weighted([
      [3, () => edit(random.pick(names), random.pick(VALUES))],
      [2, () => editPermissions(random.pick(USERS))],
      [3, () => command(random.pick(names), random.pick(VALUES))],
      [3, () => save(fileOf(random.pick(names)))],
      [layout === "in place" ? 2 : 0, () => setLocally(random.pick(names), random.pick(VALUES))],
      [layout === "in place" ? 0 : 1, redeploy],
      [2, restart],
    ]);
  restart();
}

for (const layout of LAYOUTS)
  for (const hasAclFile of [false, true])
    for (const isWritable of [false, true])
      test(`the latest change wins: ${layout}, ${hasAclFile ? "ACL file" : "user lines"}, ${isWritable ? "writable" : "read-only"}`, async () => {
        for (const seed of pickSeeds(isWritable ? 4 : 1))
          await seeded((random) => run(random, layout, hasAclFile, isWritable), seed);
      });
