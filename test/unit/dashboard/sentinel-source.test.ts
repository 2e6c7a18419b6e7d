// Tests how the monitor reads a sentinel whose failover ends between two of its requests.
import { expect, test } from "bun:test";
import type { CommandLink } from "../../../src/client/command-link.ts";
import { sentinelSource } from "../../../src/dashboard/polling/sentinel-source.ts";

const server = (port: number, flags: string) => ["name", "group", "ip", "127.0.0.1", "port", String(port), "flags", flags]; // prettier-ignore

test("a failover between the listings of masters and replicas does not hide the promoted replica", async () => {
  let [master, replica] = [7000, 7001];
  const ask = async (_: string, listing: string) => {
    if (listing !== "MASTERS") return listing === "REPLICAS" ? [server(replica, "slave")] : [];
    const listed = [server(master, "master")];
    [master, replica] = [7001, 7000];
    return listed;
  };
  const link = { ask, text: async () => "id" } as unknown as CommandLink;
  const report = await sentinelSource.query(
    link,
    { host: "127.0.0.1", port: 26379, isSentinel: true },
    "slotmesh",
  );
  const roles = sentinelSource
    .merge([report], { members: [], migrations: [], isServing: true })!
    .members.map(({ port, role }) => `${port} ${role}`);
  expect(roles.toSorted()).toEqual(["26379 sentinel", "7000 replica", "7001 master"]);
});
