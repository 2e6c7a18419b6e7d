// The application scenario uses the features together, as one application would, while hosts fail.
//
// Three `slotmesh host` processes run with TLS, `cluster-write-acks 1` and a narrow ACL user per workload. All their
// connections pass through a relay (../hosts/relay.ts), so partitions need no root. A round injects each chosen fault
// of faults.ts once, in a seeded order. Each fault has a period of its own:
//
//   1. The workloads run, and the fault is injected and ended.
//   2. The cluster must become safe by itself, and every workload must succeed again.
//   3. At the checkpoint, the workloads pause, and each accounts for all its operations.
//
// An acknowledged operation must never be lost. An operation without a reply is uncertain: it may take effect, but
// only once. Any other exception must be documented, and applies only to the keys whose master has changed or was
// hit (period.ts). At the end, each workload must have reached its minimum counts.
//
// A new feature joins in one of two ways:
//   - Clients use it: add a file to workloads/ (see workload.ts) and a row to WORKLOADS. If it needs only a URL, also
//     add it to portable.ts.
//   - Operators use it, or it can fail: add a row to FAULTS.
// Directives that it needs go into DIRECTIVES.
import { BUS_OFFSET } from "../../../src/cluster/options.ts";
import { Scope } from "../cleanup.ts";
import { eventually } from "../eventually.ts";
import { HostGroup, SETTLE_MS } from "../hosts/host-group.ts";
import { Relay } from "../hosts/relay.ts";
import { Random } from "../random.ts";
import { assertNone } from "./checks.ts";
import { BACKUP_USER, CONTRACTOR, type Fault, type FaultName, FAULTS } from "./faults.ts";
import { Load } from "./load.ts";
import { Period } from "./period.ts";
import { RoutedClient } from "./routed-client.ts";
import { onPinnedDatabase, type WorkloadKind } from "./workload.ts";
import { cache, CACHE_DIRECTIVES } from "./workloads/cache.ts";
import { documents } from "./workloads/documents.ts";
import { embeddings } from "./workloads/embeddings.ts";
import { events } from "./workloads/events.ts";
import { flows } from "./workloads/flows.ts";
import { http } from "./workloads/http.ts";
import { messages } from "./workloads/messages.ts";
import { metrics } from "./workloads/metrics.ts";
import { products } from "./workloads/products.ts";
import { plainQueue, queue } from "./workloads/queue.ts";

const WORKLOADS: readonly WorkloadKind[] = [
  queue,
  ...[plainQueue, flows, messages, products].map(onPinnedDatabase),
  cache,
  documents,
  metrics,
  embeddings,
  events,
  http,
];

/** Each shard has a node on each host, so it accepts writes while one host is away. */
const NODES_PER_HOST = 3;
const DIRECTIVES = {
  replicas: NODES_PER_HOST - 1,
  "cluster-write-acks": 1,
  "cluster-pinned-databases": "yes",
  "cluster-node-timeout": 5000,
  "cluster-fast-fail": "yes",
  // The timeout must not end a silent link before the replica has noticed the silence.
  "repl-timeout": 3600,
  "notify-keyspace-events": "E$x",
  // The nodes rewrite their AOFs during the faults.
  "auto-aof-rewrite-min-size": "1mb",
  ...CACHE_DIRECTIVES,
};
/** The checker sends many reads at once. */
const CHECKER_TIMEOUT_MS = 20_000;
/** A run adds at most this many periods without a fault to reach the minimum counts. */
const MAX_CALM_PERIODS = 10;
/** Ends a run that hangs in spite of the timeouts of its waits. */
export const ROUND_TIMEOUT_MS = 1_200_000;

class Scenario {
  readonly #loads: Load[] = [];
  readonly #failure = Promise.withResolvers<never>();
  #periodCount = 0;
  #isRevoked = false;

  constructor(
    private readonly group: HostGroup,
    private readonly relay: Relay,
    private readonly random: Random,
    private readonly faults: readonly FaultName[],
  ) {}

  async run(scope: Scope, hasTimeForFault: () => boolean): Promise<void> {
    await this.#startWorkloads(scope);
    await Promise.race([this.#runRounds(hasTimeForFault), this.#failure.promise]);
  }

  async #startWorkloads(scope: Scope): Promise<void> {
    const { group } = this;
    const entries = group.hosts.map(({ site }) => ({ host: site.address, port: group.port }));
    const admin = new RoutedClient(entries, group.access, CHECKER_TIMEOUT_MS);
    scope.defer(() => admin.close());
    for (const kind of WORKLOADS) {
      const access = { ...group.access, username: kind.name, password: `${kind.name}-password` };
      // The number of a workload's steps depends on timing, and must not change the order of the faults.
      const random = new Random(this.random.below(2 ** 31));
      const workload = await kind.start({ scope, group, random, entries, database: 0, access, admin });
      const load = new Load(kind, workload, this.#failure.reject);
      this.#loads.push(load);
      scope.defer(() => load.pause());
    }
  }

  async #runRounds(hasTimeForFault: () => boolean): Promise<void> {
    for (let round = 1; round === 1 || hasTimeForFault(); round++) {
      const names = this.random.shuffle([...this.faults]);
      console.log(`round ${round}: ${names.join(", ")}`);
      for (const name of names)
        if (round === 1 || hasTimeForFault()) await this.#runPeriod(name, FAULTS[name]);
      for (const { kind, workload } of this.#loads)
        console.log(`  ${kind.name}: ${JSON.stringify(workload.counts)}`);
    }
    const findShortfalls = (): string[] => this.#loads.flatMap(({ shortfalls }) => shortfalls);
    for (let i = 0; i < MAX_CALM_PERIODS && findShortfalls().length > 0; i++)
      await this.#runPeriod("no fault", async () => {});
    assertNone(findShortfalls());
  }

  async #runPeriod(name: string, inject: Fault): Promise<void> {
    const { group, relay } = this;
    const startedAtMs = performance.now();
    const workloads = this.#loads.map(({ workload }) => workload);
    try {
      const period = await Period.begin(group, this.#periodCount++);
      await Promise.all(workloads.map((workload) => workload.begin(period)));
      for (const load of this.#loads) load.resume();
      await this.#untilProgress();
      // A second failure may stop a shard until the victim returns (docs/operators/acknowledged-writes.md).
      const untilServedWithoutVictim = () => this.#untilProgress(() => period.hasUnplannedFailure);
      const random = new Random(this.random.below(2 ** 31));
      const markRevoked = () => void (this.#isRevoked = true);
      await inject({ group, relay, random, period, workloads, markRevoked, untilServedWithoutVictim });
      await group.untilSafe(NODES_PER_HOST);
      await this.#untilProgress();
      await Promise.all(this.#loads.map((load) => load.pause()));
      await Promise.all(workloads.map((workload) => workload.verify(period)));
      if (this.#isRevoked) {
        const accepting = await group.accepting("contractor", "contractor-password");
        assertNone(accepting.map((address) => `${address} accepts a revoked user`));
      }
      // A supervisor restarts a process that has crashed, which would otherwise go unnoticed.
      assertNone(
        group.hosts.flatMap(({ child }) => child.output.match(/Restarting (node|the proxy).*/g) ?? []),
      );
      const victims = [...period.victims].map(({ site }) => ` (${site.name})`).join("");
      const note = period.hasUnplannedFailure ? ", with an unplanned failure" : "";
      console.log(`  ${name}${victims}: ${((performance.now() - startedAtMs) / 1000).toFixed(1)} s${note}`);
    } catch (error) {
      throw new Error(`${name}: ${error instanceof Error ? error.message : String(error)}`, { cause: error });
    }
  }

  async #untilProgress(isExcused = () => false): Promise<void> {
    for (const load of this.#loads) load.resetProgress();
    const untilProgressOf = (load: Load) =>
      eventually(
        () => load.hasProgressed || isExcused(),
        SETTLE_MS,
        `the workload ${load.kind.name} succeeds`,
      );
    await Promise.all(this.#loads.map(untilProgressOf));
  }
}

/**
 * Runs one round, and then further faults for as long as `hasTimeForFault` returns true. Rejects with the first
 * violation, after it has printed the end of the hosts' logs.
 * @param faults must include the backup, because the minimum counts need a restore
 */
export async function runScenario(
  scope: Scope,
  random: Random,
  faults: readonly FaultName[],
  hasTimeForFault = () => false,
): Promise<void> {
  console.log(`application scenario with SLOTMESH_SEED=${random.seed}`);
  const relay = new Relay(scope);
  const group = await HostGroup.create(scope, relay.newSite, {
    nodes: NODES_PER_HOST,
    isSecure: true,
    isReadOnly: true,
    hasProxy: true,
    warmsUp: hasTimeForFault(), // only a soak can afford it
    users: [
      BACKUP_USER,
      CONTRACTOR,
      ...WORKLOADS.map(({ name, rules }) => `user ${name} on >${name}-password ${rules}`),
    ],
    args: Object.entries(DIRECTIVES).flatMap(([name, value]) => [`--${name}`, String(value)]),
  });
  const nodePorts = Array.from({ length: NODES_PER_HOST }, (_, i) => group.port + i);
  relay.ports = [group.httpPort, group.proxyPort, ...nodePorts.flatMap((port) => [port, port + BUS_OFFSET])];
  await group.startAll();
  await group.untilSafe(NODES_PER_HOST);
  const clients = new Scope();
  try {
    await new Scenario(group, relay, random, faults).run(clients, hasTimeForFault);
  } catch (error) {
    console.error(group.logs());
    throw error;
  } finally {
    relay.heal();
    await clients.close();
  }
}
