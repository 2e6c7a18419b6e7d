// Tests ACL rules and files of newer Redis and Valkey versions.
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { commandTable } from "../../../../src/commands/families.ts";
import { isPeerOnlyRule } from "../../../../src/acl/peer-names.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";
import { tempDir } from "../../../support/temp.ts";

const scope = fileScope();

function nodeWith(rules: string) {
  const aclfile = `${tempDir(scope)}/users.acl`;
  writeFileSync(aclfile, `user app on nopass ~* ${rules}\n`);
  return bareNode(scope, { aclfile });
}

test("no command is listed as missing although it exists", () => {
  expect(commandTable.rows.map(({ fullName }) => `+${fullName}`).filter(isPeerOnlyRule)).toEqual([]);
});

test("rules for missing commands keep their position when they are saved", () => {
  const peer = new Peer(nodeWith("alldbs +@all +xcfgset -@dangerous -@array (+arset alldbs)"));
  expect(peer.ask("ACL", "SAVE") + peer.ask("ACL", "LOAD")).toBe("+OK\r\n+OK\r\n");
  expect(peer.ask("ACL", "LIST")).toContain(
    "+@all +xcfgset -@dangerous -@array (resetchannels -@all +arset)",
  );
});

test("database rules survive ACL SAVE and ACL LOAD", () => {
  const peer = new Peer(nodeWith("db=1,0 (+get resetdbs) (+set)"));
  expect(peer.ask("ACL", "SAVE") + peer.ask("ACL", "LOAD")).toBe("+OK\r\n+OK\r\n");
  expect(peer.ask("ACL", "LIST")).toContain(
    "db=0,1 -@all (resetchannels resetdbs -@all +get) (resetchannels alldbs -@all +set)",
  );
});

test("saving a list of commands grants no newer commands", () => {
  const older = commandTable.rows.filter(
    ({ command, subcommands }) =>
      subcommands.length === 0 && !command.flags.includes("module") && Number.parseFloat(command.since) <= 7,
  );
  const node = nodeWith(older.map(({ fullName }) => `+${fullName}`).join(" "));
  const peer = new Peer(node);
  expect(peer.ask("ACL", "SAVE") + peer.ask("ACL", "LOAD")).toBe("+OK\r\n+OK\r\n");
  const { allowed } = node.clients.users.get("app")!.rules.selectors[0].commands;
  expect(commandTable.rows.filter(({ id }) => allowed[id] === 1)).toEqual(older);
});

test("ACL LOAD keeps the clients of a remaining user", () => {
  const node = nodeWith("+get");
  const app = new Peer(node);
  app.must("AUTH", "app", "x");
  new Peer(node).must("ACL", "LOAD");
  expect(app.isClosed).toBe(false);
});

test("PFMERGE without sources needs permission for its destination", () => {
  const peer = new Peer(nodeWith("resetkeys ~mine +pfmerge"));
  peer.must("AUTH", "app", "x");
  expect(peer.ask("PFMERGE", "mine") + peer.ask("PFMERGE", "other")).toStartWith("+OK\r\n-NOPERM");
});
