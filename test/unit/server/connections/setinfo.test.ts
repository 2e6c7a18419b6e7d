// Tests CLIENT SETINFO, which client libraries send on connect to report their name and version.
import { expect, test } from "bun:test";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";

const scope = fileScope();

test("CLIENT SETINFO values appear in CLIENT LIST and survive RESET", () => {
  const peer = new Peer(bareNode(scope));
  expect(peer.ask("CLIENT", "INFO")).toContain(" lib-name= lib-ver= ");
  expect(peer.ask("CLIENT", "SETINFO", "lib-name", "redis-py")).toBe("+OK\r\n");
  expect(peer.ask("CLIENT", "SETINFO", "LIB-VER", "5.0.1")).toBe("+OK\r\n");
  peer.must("RESET");
  expect(peer.ask("CLIENT", "LIST")).toContain(" resp=2 lib-name=redis-py lib-ver=5.0.1 ");
  expect(peer.ask("CLIENT", "SETINFO", "lib-name", "")).toBe("+OK\r\n");
  expect(peer.ask("CLIENT", "INFO")).toContain(" lib-name= lib-ver=5.0.1 ");
});

test("CLIENT SETINFO rejects a value with spaces and an unknown option with Redis's errors", () => {
  const peer = new Peer(bareNode(scope));
  expect(peer.ask("CLIENT", "SETINFO", "lib-name", "redis py")).toBe(
    "-ERR lib-name cannot contain spaces, newlines or special characters.\r\n",
  );
  expect(peer.ask("CLIENT", "SETINFO", "lib-nick", "x")).toBe("-ERR Unrecognized option 'lib-nick'\r\n");
});
