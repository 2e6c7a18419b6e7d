// Tests client names and library attributes that have more bytes than a JavaScript call can take as arguments.
import { expect, test } from "bun:test";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";

const scope = fileScope();
const LONG = "n".repeat(3_000_000);

test.each([
  ["CLIENT SETNAME", "name"],
  ["HELLO 2 SETNAME", "name"],
  ["CLIENT SETINFO LIB-NAME", "lib-name"],
  ["CLIENT SETINFO LIB-VER", "lib-ver"],
])("%s stores a value of 3 MB", (command, field) => {
  const peer = new Peer(bareNode(scope));
  expect(peer.ask(...command.split(" "), LONG)).not.toStartWith("-");
  const stored = new RegExp(` ${field}=(n*)`).exec(peer.ask("CLIENT", "INFO"))?.[1];
  expect(stored?.length).toBe(LONG.length);
});
