// Tests that the random port choice of another process skips the ports of stopped embedded nodes.
import { expect, test } from "bun:test";
import { startCluster, startSentinels, startServer } from "../../../src/embed/index.ts";
import { PortClaim } from "../../../src/embed/nodes/ports.ts";
import { isRefused, connect } from "../../../src/io/sockets.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/ports.ts";
import { run } from "../../support/process.ts";
import { variants } from "../../support/repetitions.ts";
import { ROOT } from "../../support/servers.ts";

const RUNTIMES = [
  ["Bun", process.execPath, "src/embed/index.ts"],
  ["Node", "node", "dist/index.js"],
] as const;

test.each(variants(RUNTIMES, 1))(
  "a worker under %s skips the ports of stopped nodes",
  async (_, runtime, module) => {
    const pickedBy = async (start: string, ports: readonly number[]): Promise<number> => {
      const program = `${ROOT}test/support/embed/pick-port.mjs`;
      const { code, output } = await run([runtime, program, ROOT + module, start, ...ports.map(String)]);
      expect(code, output).toBe(0);
      return Number(output);
    };
    await using server = await startServer();
    await using cluster = await startCluster({ masters: 1, replicas: 0 });
    await using set = await startSentinels({ sentinels: 1, replicas: 0 });
    const nodes = [server, cluster.nodes[0]!, set.sentinels[0]!, set.masters[0]!];
    await Promise.all(nodes.map((node, i) => (i % 2 === 0 ? node.stop() : node.kill())));
    expect(await connect(server.host, server.port, 60_000).catch(isRefused)).toBe(true);

    const ports = [...nodes.map(({ port }) => port), await freePort()];
    expect(ports).not.toContain(await pickedBy("startServer", ports));
    expect(ports).not.toContain(await pickedBy("startCluster", ports));
    await Promise.all(nodes.map((node) => node.restart()));

    const { port } = cluster.nodes[0]!;
    await cluster.stop();
    await eventually(async () => (await pickedBy("startServer", [port])) === port, "the port is released");
  },
);

test("an explicit port ignores a claim, and only killed or recently stopped servers keep theirs", async () => {
  const isClaimed = async (port: number): Promise<boolean> => {
    const claim = new PortClaim(port);
    return !(await claim.acquire().finally(() => claim.release()));
  };
  await using killed = await startServer();
  await using first = await startServer();
  await first.stop();
  await (await startServer({ port: first.port })).stop();
  expect([await isClaimed(first.port), await isClaimed(first.port + 10_000)]).toEqual([true, true]);
  await killed.stop();
  await killed.restart();
  await killed.kill();
  const later = await Promise.all(Array.from({ length: 8 }, () => startServer()));
  for (const server of later) await server.stop();
  for (const { port } of [killed, later.at(-1)!]) expect(await isClaimed(port)).toBe(true);
  await eventually(async () => !(await isClaimed(first.port)), "the oldest claim is released");
  await eventually(() => first.restart().then(() => true), "the server restarts");
  await first.kill();
  expect(await isClaimed(first.port)).toBe(true);
});
