// Tests the output buffer fields of CLIENT LIST. test/conformance/transactions/transactions.test.ts also compares most
// of these fields with redis-server's.
import { expect, test } from "bun:test";
import { steadyMs } from "../../../../src/io/clock.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";

const scope = fileScope();

/** Runs CLIENT LIST as the client `watcher`, and returns the named fields of the client with this ID. */
function fieldsOf(watcher: Peer, id: number, names: string): string {
  const line = watcher.ask("CLIENT", "LIST", "ID", String(id));
  return names
    .split(" ")
    .map((name) => new RegExp(` (${name}=\\S*)`).exec(line)?.[1] ?? `no ${name}`)
    .join(" ");
}

test("CLIENT LIST reports the recent peak reply size and the output that the socket has not accepted", () => {
  const node = bareNode(scope);
  const [watcher, reader] = [new Peer(node), new Peer(node)];
  const fields = (): string => fieldsOf(watcher, 2, "rbp obl oll omem events");
  expect(fields()).toBe("rbp=0 obl=0 oll=0 omem=0 events=r");
  reader.must("ECHO", "x".repeat(1000));
  reader.must("PING");
  expect(fields()).toBe("rbp=1009 obl=0 oll=0 omem=0 events=r");
  node.clients.resetReplyPeaksIfDue(steadyMs());
  node.clients.resetReplyPeaksIfDue(steadyMs() + 1000);
  reader.reads = false;
  reader.must("PING");
  expect(fields()).toBe("rbp=7 obl=0 oll=1 omem=7 events=rw");
  node.clients.resetReplyPeaksIfDue(steadyMs() + 5000);
  expect(fields()).toStartWith("rbp=0 ");
});

test("CLIENT INFO counts earlier replies of the same pipeline in obl", () => {
  const peer = new Peer(bareNode(scope));
  expect(peer.chunk("PING\r\nCLIENT INFO\r\n")).toContain(" obl=7 ");
});
