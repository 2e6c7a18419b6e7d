// A subcommand warns if only one host of a profile answers, and its cluster does not seem to contain the others.
import { expect, spyOn, test } from "bun:test";
import { chooseEntry } from "../../../src/cli/command-line/entry-choice.ts";
import * as output from "../../../src/io/process.ts";
import { fileScope } from "../../support/cleanup.ts";
import { freePortRun } from "../../support/ports.ts";

const scope = fileScope();
const host = "127.0.0.1";

/** @param members the address, the link state and any slots of each node. Its index is a node's ID. */
function startNode(port: number, members: readonly string[], ownIndex = 0): void {
  const lines = members.map((member, i) => {
    const [address, ...rest] = member.split(" ");
    const flags = i === ownIndex ? "myself,master" : "master";
    return `${String(i).repeat(40)} ${address}@1 ${flags} - 0 0 0 ${rest.join(" ")}\n`;
  });
  const server = Bun.listen({
    hostname: host,
    port,
    socket: {
      data(socket, chunk) {
        for (const request of String(chunk).split(/^\*/m).slice(1)) {
          const text = request.includes("NODES") ? lines.join("") : "cluster_state:ok\r\n";
          socket.write(`$${text.length}\r\n${text}\r\n`);
        }
      },
    },
  });
  scope.defer(() => server.stop(true));
}

/** The profile lists `port` and the next two ports. The first one must be chosen. */
async function warningsFor(port: number, otherHost = host): Promise<string[]> {
  const warn = spyOn(output, "printWarning").mockImplementation(() => {});
  try {
    const others = [1, 2].map((i) => ({ host: otherHost, port: port + i }));
    expect(await chooseEntry([{ host, port }, ...others])).toEqual({ host, port });
    return warn.mock.calls.flat();
  } finally {
    warn.mockRestore();
  }
}

const up = (port: number): string => `${host}:${port} connected`;
const down = (port: number): string => `${host}:${port} disconnected`;

test.each<[string, (port: number) => string[]]>([
  ["with other addresses", (port) => [up(port), up(2)]],
  ["with a dead node", (port) => [up(port), down(2)]],
  ["behind NAT", () => [up(1), up(2)]],
])("warns of another cluster %s", async (_, membersAt) => {
  const port = await freePortRun(3);
  startNode(port, membersAt(port));
  expect(await warningsFor(port)).toEqual([expect.stringContaining("may belong to another cluster")]);
});

test.each<[string, (port: number) => string[], string]>([
  ["one host is down and one is drained", (port) => [up(port), down(port + 1)], host],
  ["only the tool cannot reach a host", (port) => [up(port), up(port + 1)], host],
  ["a host behind NAT is down", () => [up(1), down(2)], host],
  ["a host with a DNS name is down", (port) => [up(port), down(port + 1)], "localhost"],
  ["the cluster has lost a host's address", (port) => [up(port), ":0 disconnected"], host],
])("does not warn if %s", async (_, membersAt, otherHost) => {
  const port = await freePortRun(3);
  startNode(port, membersAt(port));
  expect(await warningsFor(port, otherHost)).toEqual([]);
});

test("a second host confirms the cluster, whatever its addresses", async () => {
  const port = await freePortRun(3);
  for (const i of [0, 1]) startNode(port + i, [up(1), up(2)], i);
  expect(await warningsFor(port)).toEqual([]);
});

test("a drained host confirms the cluster", async () => {
  const port = await freePortRun(3);
  const members = [`${up(port)} 0-16383`, up(2)];
  startNode(port, members);
  startNode(port + 1, [...members, up(port + 1)], 2);
  expect(await warningsFor(port)).toEqual([]);
});
