// Tests which connections are given the addresses of `cluster-announce-client-*`.
import { expect, test } from "bun:test";
import { READ_ONLY_CLIENT_NAME } from "../../../../src/acl/read-only-client.ts";
import { ipFor, portFor } from "../../../../src/cluster/requests/client-address.ts";
import { toolNameAt } from "../../../../src/resp/tool-name.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";
import { OneNode } from "../one-node.ts";

const scope = fileScope();
const OWN = "10.0.0.1:7001";
const PUBLIC = "192.0.2.1:9001";

test.each([
  ["an application", "shop", OWN, PUBLIC],
  ["a tool at the node's own address", toolNameAt(OWN), OWN, OWN],
  ["a tool at the own address of a container", toolNameAt(OWN), "172.17.0.2:7001", OWN],
  ["a tool on the node's machine", toolNameAt("[::1]:7001"), "[::1]:7001", OWN],
  ["a tool beyond a NAT", toolNameAt(PUBLIC), OWN, PUBLIC],
  ["a tool on the clients' interface", toolNameAt("192.0.2.1:7001"), "192.0.2.1:7001", PUBLIC],
])("the address for %s", (_, toolName, localAddress, expected) => {
  const clientAttributes = { clientIpv4: "192.0.2.1", clientPort: 9001 };
  const { options, myself } = new OneNode("", { announceIp: "10.0.0.1", clientAttributes }).state;
  const client = { isTls: false, toolName, localAddress };
  expect(`${ipFor(options, myself, client)}:${portFor(options, myself, client)}`).toBe(expected);
});

test("a proxy's connection for a read-only token keeps the nodes' own addresses until RESET", () => {
  const node = bareNode(scope, { "cluster-enabled": "yes", "cluster-announce-client-ipv4": "192.0.2.1" });
  node.cluster!.start(false);
  const peer = new Peer(node);
  for (const name of [toolNameAt("127.0.0.1:1"), READ_ONLY_CLIENT_NAME])
    peer.must("HELLO", 2, "SETNAME", name);
  expect(peer.must("CLUSTER", "NODES")).not.toContain("192.0.2.1");
  peer.must("RESET");
  expect(peer.must("CLUSTER", "NODES")).toContain("192.0.2.1");
});
