// Measures the first seconds of traffic on a new process, and on a replica that has just been promoted. The
// connections are new too, so the traffic begins with their handshakes and the sources of their scripts.
import type { Scope } from "../../test/support/cleanup.ts";
import { HostGroup } from "../../test/support/hosts/host-group.ts";
import { childrenOf, type Site } from "../../test/support/hosts/sites.ts";
import { spawn } from "../../test/support/process.ts";
import { attachReplica } from "../../test/support/replication/replication.ts";
import { withScope } from "../load.ts";
import { installedProducts, type Product, startCold } from "../peers/products.ts";
import { AOF, STANDALONE } from "../peers/topologies.ts";
import { type Options, selectRows } from "../report.ts";
import type { Application } from "./recording.ts";
import { measureRun, RATES, type Results } from "./samples.ts";

const FIRST_SECONDS = 8;
const QUICK_SECONDS = 0.2;

interface ColdServer {
  readonly port: number;
  readonly pid: number;
}

/** @param sendEarlierTraffic runs the same load, on other keys, against a port */
type Scenario = (
  scope: Scope,
  product: Product,
  sendEarlierTraffic: (port: number) => void,
) => Promise<ColdServer>;

/** The traffic begins at the first PONG. */
const startServer: Scenario = async (scope, product) => {
  const { port, child } = await startCold(scope, product, { ...STANDALONE, ...AOF });
  return { port, pid: child.pid };
};

/** The traffic begins when the host, which has one node, reports that it is ready. */
const startHost: Scenario = async (scope) => {
  const site: Pick<Site, "name" | "address" | "spawn"> = {
    name: "127.0.0.1",
    address: "127.0.0.1",
    spawn: (command) => spawn(scope, command),
  };
  const group = await HostGroup.create(scope, async () => site as Site, {
    hosts: 1,
    nodes: 1,
    warmsUp: true,
  });
  await group.startAll();
  return { port: group.port, pid: childrenOf(group.hosts[0]!.child).get(`node ${group.port}`)! };
};

const promoteReplica: Scenario = async (scope, product, sendEarlierTraffic) => {
  const master = await startCold(scope, product, { ...STANDALONE, ...AOF });
  const replica = await startCold(scope, product, { ...STANDALONE, ...AOF });
  const admin = await attachReplica(replica, master);
  sendEarlierTraffic(master.port);
  await master.stop("SIGKILL");
  await admin.ok("REPLICAOF", "NO", "ONE");
  return { port: replica.port, pid: replica.child.pid };
};

const SCENARIOS = {
  "a server's start": startServer,
  "a host's start": startHost,
  "a promotion": promoteReplica,
};

const LOADS = Object.entries(SCENARIOS).flatMap(([event, scenario]) =>
  RATES.map((rate) => ({ name: `after ${event}, ${rate}/s`, scenario, rate })),
);

/** One peer is enough, because none of them compiles code. Only slotmesh has hosts. */
function productsFor(scenario: Scenario): Product[] {
  const [own, ...peers] = installedProducts();
  return scenario === startHost ? [own!] : [own!, ...peers.slice(-1)];
}

/** The compilation of the generator itself would delay the first run. */
async function warmGeneratorUp(scope: Scope, application: Application): Promise<void> {
  const { port } = await startCold(scope, installedProducts().at(-1)!, STANDALONE);
  application(scope, port).pace(40_000, 20_000);
}

export async function measureCold(
  [application, earlierApplication]: readonly [Application, Application],
  results: Results,
  options: Options,
): Promise<void> {
  const loads = selectRows(LOADS, options);
  if (loads.length > 0 && !options.isQuick) await withScope((scope) => warmGeneratorUp(scope, application));
  for (const { name, scenario, rate } of loads) {
    const requests = rate * (options.isQuick ? QUICK_SECONDS : FIRST_SECONDS);
    const runOn = async (scope: Scope, product: Product): Promise<void> => {
      const sendEarlierTraffic = (port: number) => earlierApplication(scope, port).pace(requests, rate);
      const { port, pid } = await scenario(scope, product, sendEarlierTraffic);
      const replay = application(scope, port);
      results.addRun(
        name,
        product.name,
        measureRun(pid, requests, () => replay.pace(requests, rate)),
      );
    };
    for (let round = 0; round < options.rounds; round++)
      for (const product of productsFor(scenario)) await withScope((scope) => runOn(scope, product));
  }
}
