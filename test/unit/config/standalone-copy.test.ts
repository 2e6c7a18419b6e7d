// A node's data can be opened with a second configuration file that turns cluster mode off. The latest change applies.
import { expect, test } from "bun:test";
import {
  appendFileSync,
  copyFileSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { fileScope } from "../../support/cleanup.ts";
import { tempDir } from "../../support/temp.ts";
import { ConfiguredNode } from "./configured-node.ts";

const scope = fileScope();

function twoFiles(lines = "") {
  const dir = tempDir(scope);
  writeFileSync(`${dir}/cluster.conf`, lines);
  writeFileSync(`${dir}/solo.conf`, `${lines}cluster-enabled no\n`);
  return { dir, start: (name: string) => new ConfiguredNode(`${dir}/${name}.conf`) };
}

function valuesOf({ config, users }: ConfiguredNode) {
  return {
    appendonly: config.text("appendonly"),
    requirepass: config.text("requirepass"),
    accepted: ["old", "new"].filter((password) => users.default.rules.hasPassword(password)),
    users: users.all().map(({ name }) => name),
  };
}

const OLD = { appendonly: "no", requirepass: "old", accepted: ["old"], users: ["alice", "default"] };
const NEW = { appendonly: "yes", requirepass: "new", accepted: ["new"], users: ["default"] };

function withOldValues(lines = "") {
  const files = twoFiles(lines);
  const node = files.start("cluster");
  node.adopt("appendonly", "no");
  node.adopt("acl:users", "alice on");
  node.setPassword("old");
  return { ...files, node };
}

function reset({ stored }: ConfiguredNode) {
  stored.leaveCluster();
  stored.write();
}

function saveNewValues(standalone: ConfiguredNode) {
  standalone.setLocally("appendonly", "yes");
  standalone.setLocally("requirepass", "new");
  standalone.users.retain({ has: (name) => name !== "alice" });
  standalone.rewrite();
}

test.each([
  ["only started", () => {}],
  ["saved its values", (standalone: ConfiguredNode) => standalone.rewrite()],
  [
    "saved other values",
    (standalone: ConfiguredNode) => {
      standalone.setLocally("requirepass", "other");
      standalone.users.set("bob", ["on"]);
      standalone.rewrite();
    },
  ],
])("a standalone server that has %s gets the cluster's later changes", (_, use) => {
  const { start } = withOldValues();
  use(start("solo"));
  const node = start("cluster");
  expect(valuesOf(node)).toEqual(OLD);
  node.adopt("appendonly", "yes");
  node.adopt("acl:users");
  node.setPassword("new");
  expect([valuesOf(start("solo")), valuesOf(start("solo"))]).toEqual([NEW, NEW]);
});

for (const isReset of [false, true]) {
  const afterSave = () => {
    const files = withOldValues("appendonly yes\n");
    if (isReset) reset(files.node);
    saveNewValues(files.start("solo"));
    return files;
  };
  const suffix = isReset ? " after CLUSTER RESET" : "";

  test(`saved values survive turning cluster mode on in the same file${suffix}`, () => {
    const { dir, start } = afterSave();
    appendFileSync(`${dir}/solo.conf`, "cluster-enabled yes\n");
    expect([valuesOf(start("solo")), valuesOf(start("solo"))]).toEqual([NEW, NEW]);
    expect(readdirSync(dir).filter((name) => name.endsWith(".settings"))).toEqual(["nodes.conf.settings"]);
  });

  test(`saved values survive renaming the file and changing the port${suffix}`, () => {
    const { dir, start } = afterSave();
    renameSync(`${dir}/solo.conf`, `${dir}/renamed.conf`);
    appendFileSync(`${dir}/renamed.conf`, "port 7777\n");
    expect(valuesOf(start("renamed"))).toEqual(NEW);
  });

  test(`saved values survive installing the file as the node's${suffix}`, () => {
    const { dir, start } = afterSave();
    copyFileSync(`${dir}/solo.conf`, `${dir}/cluster.conf`);
    expect([valuesOf(start("cluster")), valuesOf(start("cluster"))]).toEqual([NEW, NEW]);
  });

  test(`saved values survive a start of the node that changes nothing${suffix}`, () => {
    const { start } = afterSave();
    expect(valuesOf(start("cluster"))).toEqual(OLD);
    expect(valuesOf(start("solo"))).toEqual(NEW);
  });
}

test("a standalone server gets the node's later saves of lines that both files have", () => {
  const { start } = withOldValues("appendonly yes\n");
  start("solo");
  saveNewValues(start("cluster"));
  expect(valuesOf(start("solo"))).toMatchObject({ appendonly: "yes", users: ["default"] });
});

test("an edit that a later command has replaced does not return on a standalone server", () => {
  const { dir, start } = withOldValues("requirepass first\n");
  start("solo");
  for (const name of ["cluster", "solo"]) appendFileSync(`${dir}/${name}.conf`, "requirepass old\n");
  start("cluster").setPassword("new");
  expect(valuesOf(start("solo"))).toMatchObject({ requirepass: "new", accepted: ["new"] });
  appendFileSync(`${dir}/solo.conf`, "requirepass own\n");
  start("cluster").setPassword("old");
  expect(valuesOf(start("solo"))).toMatchObject({ requirepass: "own", accepted: [] });
});

test("an edit of a user's permissions in both files keeps the cluster's password", () => {
  const { dir, start } = twoFiles("user app on >old ~a\n");
  start("cluster").adopt("acl:users", "app on >new ~a");
  start("solo");
  for (const path of [`${dir}/cluster.conf`, `${dir}/solo.conf`])
    writeFileSync(path, readFileSync(path, "utf8").replace("~a", "~b"));
  start("cluster");
  const { rules } = start("solo").users.get("app")!;
  expect([rules.hasPassword("old"), rules.hasPassword("new"), rules.describe().includes("~b")]).toEqual([
    false,
    true,
    true,
  ]);
});

test("a later CLUSTER RESET undoes no saved value, and the copy brings no entry into another cluster", () => {
  const { dir, start } = withOldValues();
  saveNewValues(start("solo"));
  reset(start("cluster"));
  appendFileSync(`${dir}/solo.conf`, "cluster-enabled yes\n");
  const node = start("solo");
  expect([valuesOf(node), node.stored.offer()]).toEqual([NEW, []]);
});

test("a standalone server keeps its values without the node's settings file", () => {
  const { dir, start } = withOldValues();
  start("solo");
  rmSync(`${dir}/nodes.conf.settings`);
  expect(valuesOf(start("solo"))).toEqual(OLD);
  appendFileSync(`${dir}/solo.conf`, "cluster-enabled yes\n");
  expect([valuesOf(start("solo")), valuesOf(start("solo"))]).toEqual([OLD, OLD]);
});
