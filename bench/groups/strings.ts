// Benchmarks of SET and GET: against redis-server (`wire`), with ACL checks and TLS (`security`), and while HOTKEYS
// is tracking (`hotkeys`).
import { freePort } from "../../test/support/ports.ts";
import { tempDir } from "../../test/support/temp.ts";
import { TestCa } from "../../test/support/tls.ts";
import { fill, withScope } from "../load.ts";
import { measureRows, presentRows, type Variant } from "../peers/groups.ts";
import { deploy } from "../peers/index.ts";
import { FLOOR, type Product, REDIS_SERVER, SLOTMESH } from "../peers/products.ts";
import { CPU, P99, THROUGHPUT } from "../peers/tables.ts";
import { ownerOfAllSlots, singleNode } from "../peers/topologies.ts";
import type { Findings, Options } from "../report.ts";
import { AGAINST_REDIS_SERVER, deployPair, setAndGet } from "./rows.ts";

const RULES = "on >secret ~key:* +@read +@write +config|get";

const keyCount = ({ isQuick }: Options): number => (isQuick ? 20_000 : 1_000_000);

export function runWire(options: Options): Promise<Findings> {
  return withScope(async (scope) => {
    const servers = await deployPair(scope);
    for (const server of servers) await fill(server, options.keys);
    const rows = setAndGet(
      options.keys,
      { 1: 200_000, 16: 1_500_000, 64: 3_000_000 },
      { floorValueBytes: 0 },
    );
    return presentRows(await measureRows(servers, rows, options), {
      title: "SET and GET",
      note: "cluster mode on, all keys present; floor = a minimal Bun.listen server",
      metrics: [THROUGHPUT, P99, CPU],
      ratios: [
        ...AGAINST_REDIS_SERVER,
        { name: "ratio of the floor", metric: THROUGHPUT, subject: FLOOR, baseline: REDIS_SERVER.name },
      ],
    });
  });
}

export function runSecurity(options: Options): Promise<Findings> {
  return withScope(async (scope) => {
    const tls = new TestCa(tempDir(scope)).issue();
    const deployWithTls = async (product: Product, name: string): Promise<Variant> => {
      const port = await freePort();
      const server = await deploy(scope, ownerOfAllSlots({ ...tls.flags, "tls-port": port }), product);
      await fill(server, keyCount(options));
      return { ...server, name, flags: ["-p", String(port), ...tls.cliArgs] };
    };
    const ours = await deployWithTls(SLOTMESH, "TLS");
    await ours.admins[0]!.ok("ACL", "SETUSER", "app", ...RULES.split(" "));
    const variants = [
      { ...ours, name: "plain", flags: [] },
      { ...ours, name: "restricted", flags: ["--user", "app", "-a", "secret"] },
      ours,
      await deployWithTls(REDIS_SERVER, "redis TLS"),
    ];
    const rows = setAndGet(keyCount(options), { 1: 100_000, 16: 1_600_000 });
    return presentRows(await measureRows(variants, rows, options), {
      title: "ACL and TLS",
      note: `the restricted user is "${RULES}"`,
      metrics: [CPU],
      ratios: [
        { name: "CPU ratio of a restricted user", metric: CPU, subject: "restricted", baseline: "plain" },
        { name: "CPU ratio over TLS", metric: CPU, subject: "TLS", baseline: "redis TLS" },
      ],
    });
  });
}

export function runHotkeys(options: Options): Promise<Findings> {
  return withScope(async (scope) => {
    const server = await deploy(scope, singleNode, SLOTMESH);
    await fill(server, keyCount(options));
    const stop = [["HOTKEYS", "STOP"]];
    const start = [...stop, ["HOTKEYS", "START", "METRICS", 2, "CPU", "NET"]];
    const variants = [
      { ...server, name: "off", prepare: () => server.admins[0]!.mustAll(stop) },
      { ...server, name: "tracking", prepare: () => server.admins[0]!.mustAll(start) },
    ];
    const rows = [keyCount(options), 100]
      .flatMap((keys) => setAndGet(keys, { 16: 320_000 }, { warmUps: 1 }))
      .map((row) => Object.assign(row, { name: `${row.command[0]} on ${row.range} keys` }));
    return presentRows(await measureRows(variants, rows, options), {
      title: "HOTKEYS",
      note: "pipeline 16, both metrics, every command sampled",
      metrics: [CPU],
      ratios: [{ name: "CPU ratio with HOTKEYS", metric: CPU, subject: "tracking", baseline: "off" }],
    });
  });
}
