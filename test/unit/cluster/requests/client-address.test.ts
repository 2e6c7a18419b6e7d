// Tests which connections are given the addresses of `cluster-announce-client-*`.
import { expect, test } from "bun:test";
import { ipFor, portFor } from "../../../../src/cluster/requests/client-address.ts";
import { toolNameAt } from "../../../../src/resp/tool-name.ts";
import { OneNode } from "../one-node.ts";

const OWN = "10.0.0.1:7001";
const PUBLIC = "192.0.2.1:9001";

test.each([
  ["an application", "shop", OWN, PUBLIC],
  ["a tool at the node's own address", toolNameAt(OWN), OWN, OWN],
  ["a tool at the own address of a container", toolNameAt(OWN), "172.17.0.2:7001", OWN],
  ["a tool on the node's machine", toolNameAt("[::1]:7001"), "[::1]:7001", OWN],
  ["a tool beyond a NAT", toolNameAt(PUBLIC), OWN, PUBLIC],
  ["a tool on the clients' interface", toolNameAt("192.0.2.1:7001"), "192.0.2.1:7001", PUBLIC],
])("the address for %s", (_, name, localAddress, expected) => {
  const clientAttributes = { clientIpv4: "192.0.2.1", clientPort: 9001 };
  const { options, myself } = new OneNode("", { announceIp: "10.0.0.1", clientAttributes }).state;
  const client = { isTls: false, name, localAddress };
  expect(`${ipFor(options, myself, client)}:${portFor(options, myself, client)}`).toBe(expected);
});
