// Two slotmesh nodes keep only one of their two bus links. Tests that a node pings its peer again after the
// other link closes.
import { expect, test } from "bun:test";
import type { LinkId } from "../../../src/cluster/bus/message.ts";
import { ScriptedNode, pong } from "./scripted-node.ts";
import { D, THREE_MASTERS } from "./one-node.ts";

test("a peer that closed its own link is pinged again, because old messages on that link may have been read after newer messages", () => {
  const node = new ScriptedNode(THREE_MASTERS);
  const replica = node.state.nodes.get(D)!;
  const receive = (link: LinkId, type: "ping" | "pong", offset: number): void => {
    const body = { type, gossip: [], extensions: { readsCompact: true } } as const;
    node.feed({ type: "received", link, message: { header: node.header(D, { offset }), body } });
  };
  node.receive(D, pong([]));
  const [ours, theirs] = [replica.link!, replica.inbound!];
  receive(ours, "pong", 14);
  receive(theirs, "ping", 0);
  expect(replica.replicationOffset).toBe(0);
  node.effects = [];
  node.feed({ type: "unlinked", link: theirs });
  expect(node.take("send").map(({ link, message }) => [link, message.body.type])).toEqual([[ours, "ping"]]);
});
