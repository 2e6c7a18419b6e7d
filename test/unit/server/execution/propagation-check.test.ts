// With the debug engine, a command that modifies a key without propagating the change must fail.
import { afterAll, afterEach, beforeAll, expect, mock, setSystemTime, spyOn, test } from "bun:test";
import { chooseEngine, chosenEngine } from "../../../../src/engine/binary.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";

const scope = fileScope();
const engine = chosenEngine();
beforeAll(() => chooseEngine("debug"));
afterAll(() => chooseEngine(engine));
afterEach(() => void mock.restore());

test.each(["RENAME k other", "INCRBYFLOAT k 1.5", "EXPIRE k 100 NX", "DELEX k IFEQ 1", "RPUSH l a", "DEL k"])(
  "%s fails if it does not report its change",
  (request) => {
    const node = bareNode(scope);
    const peer = new Peer(node);
    peer.must("SET", "k", 1);
    for (const report of ["changed", "propagate", "propagateVerbatim", "propagateRewritten"] as const)
      spyOn(node.layers.writes.changes, report).mockImplementation(() => {});
    expect(peer.ask("DEL", "missing")).toBe(":0\r\n");
    expect(() => peer.ask(...request.split(" "))).toThrow("modified a key without propagating");
  },
);

test("expiry and a notification without a change are not modifications", () => {
  const peer = new Peer(bareNode(scope));
  peer.mustChunk("RPUSH l a\r\nSET k v EX 100\r\nHSETEX h EX 100 FIELDS 1 f v\r\n");
  setSystemTime(Date.now() + 200_000);
  try {
    expect(peer.chunk("LTRIM l 0 -1\r\nGETDEL k\r\nHGET h f\r\n")).toBe("+OK\r\n$-1\r\n$-1\r\n");
  } finally {
    setSystemTime();
  }
});
