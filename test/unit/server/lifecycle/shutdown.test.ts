// Tests shutdown with a large dataset: the final save runs incrementally and can be aborted.
import { expect, test } from "bun:test";
import { copyFileSync, existsSync, mkdirSync } from "node:fs";
import type { Node } from "../../../../src/server/node.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { eventually } from "../../../support/eventually.ts";
import { bareNode, loadDump, Peer } from "../../../support/node.ts";

const scope = fileScope();
const KEYS = 12_000;
const SAVE = { save: true, now: false, force: false };

function withKeys(): { node: Node; peer: Peer } {
  const node = bareNode(scope, { save: "" });
  const peer = new Peer(node);
  for (let i = 0; i < KEYS; i += 1000) {
    const pairs = Array.from({ length: 1000 }, (_, j) => [`key:${i + j}`, "x"]);
    expect(peer.ask("MSET", ...pairs.flat())).toBe("+OK\r\n");
  }
  return { node, peer };
}

/** Returns the number of keys that a new node loads from the node's RDB file. */
function savedKeys(node: Node): number {
  const next = bareNode(scope);
  copyFileSync(node.persistence.path, next.persistence.path);
  loadDump(next);
  return next.keys.databases.total();
}

test("the final save contains all keys, and writes are not served while it runs", async () => {
  const { node, peer } = withKeys();
  const answers: (string | undefined)[] = [];
  let hasEnded = false;
  node.onShutdown = () => (hasEnded = true);
  node.shutdown.request(SAVE, (refusal) => answers.push(refusal));
  expect(answers).toEqual([]);
  expect(node.shutdown.isInProgress).toBe(true);
  expect(peer.ask("SET", "late", "x")).toBe("");
  await eventually(() => hasEnded, "the shutdown");
  expect(answers).toEqual([undefined]);
  expect(peer.takeOutput()).toBe("");
  expect(savedKeys(node)).toBe(KEYS);
});

test("a running BGSAVE is replaced by a save that includes the latest writes", async () => {
  const { node, peer } = withKeys();
  expect(peer.ask("BGSAVE")).toBe("+Background saving started\r\n");
  expect(peer.ask("SET", "late", "x")).toBe("+OK\r\n");
  let hasEnded = false;
  node.onShutdown = () => (hasEnded = true);
  node.shutdown.request(SAVE, (refusal) => expect(refusal).toBeUndefined());
  await eventually(() => hasEnded, "the shutdown");
  expect(savedKeys(node)).toBe(KEYS + 1);
});

test("SHUTDOWN ABORT during the save lets the node resume", async () => {
  const { node, peer } = withKeys();
  const answers: (string | undefined)[] = [];
  node.onShutdown = () => expect.unreachable();
  node.shutdown.request(SAVE, (refusal) => answers.push(refusal));
  expect(peer.ask("SET", "late", "x")).toBe("");
  expect(node.shutdown.abort()).toBe(true);
  await eventually(() => peer.peek() !== "", "the reply to the paused write");
  expect(peer.takeOutput()).toBe("+OK\r\n");
  expect(answers).toEqual([expect.any(String)]);
  await eventually(() => !node.persistence.isSaving, "the save finishes");
  expect(existsSync(node.persistence.path)).toBe(true);
});

test("a failed save aborts the shutdown with an error, unless FORCE is given", async () => {
  const { node, peer } = withKeys();
  peer.must("CONFIG", "SET", "save", "3600 1");
  mkdirSync(`${node.persistence.path}/in its place`, { recursive: true });
  const answers: (string | undefined)[] = [];
  let hasEnded = false;
  node.onShutdown = () => (hasEnded = true);
  node.shutdown.request(SAVE, (refusal) => answers.push(refusal));
  await eventually(() => answers.length > 0, "the error");
  expect(answers).toEqual(["Errors trying to SHUTDOWN. Check logs."]);
  expect(hasEnded).toBe(false);
  expect(peer.ask("SET", "late", "x")).toBe("+OK\r\n"); // Writes are accepted: this was not a failed BGSAVE.
  node.shutdown.request({ ...SAVE, force: true }, (refusal) => answers.push(refusal));
  await eventually(() => hasEnded, "the shutdown");
});
