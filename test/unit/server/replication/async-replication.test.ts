// Tests the conflict of async-replication with cluster-write-acks on a running node.
import { expect, test } from "bun:test";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";

const scope = fileScope();

test.each([
  ["async-replication", "yes", "no", "cluster-write-acks", "1"],
  ["cluster-write-acks", "1", "0", "async-replication", "yes"],
])(
  "with %s %s, CONFIG SET refuses the other directive unless it changes both",
  (name, on, off, other, value) => {
    const node = bareNode(scope, { "cluster-enabled": "yes", [name]: on });
    node.cluster!.start(false);
    const client = new Peer(node);
    const before = client.ask("CONFIG", "GET", other);
    expect(client.ask("CONFIG", "SET", other, value)).toContain("requires async-replication no");
    expect(client.ask("CONFIG", "GET", other)).toBe(before);
    expect(client.ask("CONFIG", "SET", other, value, name, off)).toBe("+OK\r\n");
  },
);
