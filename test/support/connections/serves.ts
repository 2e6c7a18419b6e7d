// A health check for a node after a destructive test: it must still serve requests and save a loadable RDB
// file.
import { copyFileSync } from "node:fs";
import { expect } from "bun:test";
import type { Node } from "../../../src/server/node.ts";
import type { Scope } from "../cleanup.ts";
import { bareNode, loadDump, Peer } from "../node.ts";

/**
 * Expects a master to serve reads and writes, and expects a second node to load its RDB file with the same
 * digest.
 */
export function expectServes(scope: Scope, node: Node): void {
  const peer = new Peer(node);
  expect(peer.chunk("PING\r\nSET served yes\r\nGET served\r\nDEL served\r\n")).toBe(
    "+PONG\r\n+OK\r\n$3\r\nyes\r\n:1\r\n",
  );
  expect(peer.ask("SAVE")).toBe("+OK\r\n");
  const other = bareNode(scope);
  copyFileSync(node.persistence.path, other.persistence.path);
  loadDump(other);
  const state = (of: Node): string => Buffer.from(of.layers.base.rdb.digest()).toString("hex");
  expect(state(other)).toBe(state(node));
  peer.close();
  other.stop();
}
