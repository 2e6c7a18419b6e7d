// Benchmark: some loads of `bun bench peers` under other runtimes, compared with redis-server.
import { execFileSync } from "node:child_process";
import { type Runtime, slotmesh } from "../../test/support/install/runtimes.ts";
import { ROOT } from "../../test/support/servers.ts";
import { withScope } from "../load.ts";
import { type Findings, type Options, selectRows } from "../report.ts";
import { deploy, measureAll } from "./index.ts";
import { OURS, REDIS_SERVER } from "./products.ts";
import { present, type Result } from "./tables.ts";
import { singleNode } from "./topologies.ts";
import { WORKLOADS } from "./workloads.ts";

const LOAD_NAMES = /^[GS]ET, (pipeline 16|no pipeline)$|^[GS]ET 1 MiB, no pipeline$/;

/** Returns the part of a result that compares one runtime with the baseline. */
function resultOf(runtime: Runtime, { name, samples }: Result): Result {
  return {
    name: `${name}, under ${runtime}`,
    section: "other loads",
    samples: new Map([
      [OURS, samples.get(runtime)!],
      [REDIS_SERVER.name, samples.get(REDIS_SERVER.name)!],
    ]),
  };
}

export async function compareRuntimes(runtimes: readonly Runtime[], options: Options): Promise<Findings> {
  const selected = selectRows(WORKLOADS, options).filter(({ name }) => LOAD_NAMES.test(name));
  // The minimal server runs under Bun, so it is not the floor of these rows.
  const workloads = Array.from(selected, (workload) => ({ ...workload, floorValueBytes: undefined }));
  if (workloads.length === 0) return present([]);
  execFileSync(process.execPath, ["run", "build"], { cwd: ROOT, stdio: ["ignore", "ignore", "inherit"] });
  const products = [
    ...runtimes.map((name) => ({ name, command: [...slotmesh(name), "server"] })),
    REDIS_SERVER,
  ];
  const results = await withScope(async (scope) => {
    const deployments = await Promise.all(products.map((product) => deploy(scope, singleNode, product)));
    return await measureAll(deployments, workloads, options);
  });
  const findings = present(results.flatMap((result) => runtimes.map((each) => resultOf(each, result))));
  const title = `under ${runtimes.join(", ")}, against redis-server`;
  return { ...findings, tables: [{ ...findings.tables[0]!, title }] };
}
