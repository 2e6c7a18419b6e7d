// The process of `slotmesh host`. It keeps the nodes and the proxy running, and leaves the cluster's topology to
// the agent (admin/host/). On SIGTERM or SIGINT, it fails its masters over and then stops the nodes.
import { HostAgent } from "../../admin/host/agent.ts";
import { addressesOf, type HostSettings } from "../../admin/host/host.ts";
import { failOverAll } from "../../admin/host/planned-failover.ts";
import { SharedState } from "../../admin/host/shared-state.ts";
import { count } from "../../base/numbers.ts";
import { type Address, addressText } from "../../client/address.ts";
import { LinkPool } from "../../client/link-pool.ts";
import type { Target } from "../../client/resp-client.ts";
import { after, monotonicMs } from "../../io/clock.ts";
import { SAME_SIGNAL_MS } from "../../io/process.ts";
import { reasonOf } from "../../io/reason.ts";
import type { Log } from "../../io/serving/log.ts";
import { configOf } from "../cluster/access.ts";
import type { Member } from "../cluster/formation.ts";
import type { Launcher } from "../cluster/launcher.ts";
import { ProxyProcess } from "../cluster/proxy-process.ts";
import { describeExit } from "../describe-exit.ts";
import { SupervisedProcess } from "../supervised-process.ts";
import type { HostPlan } from "./host-plan.ts";
import { fetchSettings } from "./incoming-settings.ts";
import { prepareMembers } from "./members.ts";
import { hasSavedPeers } from "./node-files.ts";
import { type OwnAddress, resolvePeer } from "./own-address.ts";
import { Readiness } from "./readiness.ts";
import { RecordFile } from "./record-file.ts";

const REPLY_TIMEOUT_MS = 5000;
/** After this long, the log explains why a node may not have exited. */
const SLOW_STOP_MS = 15_000;

export class HostSupervisor {
  readonly #settings: HostSettings;
  readonly #launcher: Launcher;
  readonly #pool: LinkPool;
  readonly #state: SharedState;
  readonly #agent: HostAgent;
  readonly #readiness: Readiness;
  readonly #nodes: readonly SupervisedProcess[];
  readonly #proxy: ProxyProcess | undefined;
  #stopRequestedAtMs: number | undefined;
  #requestStop: () => void = () => {};
  readonly #resolve = (name: string): Promise<string | undefined> => resolvePeer(this.address, name);

  /** Throws a StartError or a DiskError. Starts no process. */
  constructor(
    private readonly plan: HostPlan,
    private readonly address: OwnAddress,
    private readonly log: Log,
  ) {
    const settings = (this.#settings = { ...plan, ip: address.ip });
    const record = new RecordFile(plan.dir);
    const targetOf = (node: Address): Target => ({ ...members[0]!.target(), ...node });
    const pool = (this.#pool = new LinkPool(() => members[0]!.target(), REPLY_TIMEOUT_MS));
    const state = (this.#state = new SharedState(settings, record.current, pool.ask));
    const { launcher, members } = prepareMembers(plan, address, () => ({
      record: record.current,
      stateText: state.text,
    }));
    const onChange = (): void => this.#reportReadiness();
    this.#launcher = launcher;
    this.#agent = new HostAgent({
      settings,
      pool,
      resolve: this.#resolve,
      targetOf,
      record,
      state,
      log,
      onChange,
    });
    this.#nodes = members.map((member) => this.#supervise(member, members[0]!));
    const nodes = addressesOf(settings);
    if (plan.proxyPort !== undefined) {
      const listen = { host: address.listenIp, port: plan.proxyPort };
      this.#proxy = new ProxyProcess({
        dir: plan.dir,
        listen,
        nodes,
        member: members[0]!,
        pool,
        log,
        onChange,
        // The proxy reaches live data with the nodes' password, but tools no longer check or update its users.
        findObstacle: () =>
          state.current.phase === "removed" ? "the cluster has removed this host" : undefined,
      });
    }
    const proxy = plan.proxyPort === undefined ? "" : `, and the proxy listens on port ${plan.proxyPort}`;
    const size = `${count(nodes.length, "node")} from ${addressText(nodes[0]!)}`;
    this.#readiness = new Readiness(log, `The host is ready: ${size} in sync${proxy}.`);
  }

  /** Runs until `stop` is called. Returns false if a node did not shut down cleanly. Rejects with a StartError. */
  async run(): Promise<boolean> {
    const stopRequest = new Promise<void>((resolve) => (this.#requestStop = resolve));
    try {
      if (this.plan.httpPort !== undefined)
        await this.#readiness.serve(this.address.bind, this.plan.httpPort, {
          refresh: () => this.#agent.checkNodes().then(() => this.#reportReadiness()),
          findServingProblem: () => this.#agent.servingProblem ?? this.#proxy?.problem,
        });
      if (this.#stopRequestedAtMs !== undefined) return true;
      for (const node of this.#nodes) void node.run();
      this.#proxy?.start();
      this.#agent.start();
      await stopRequest;
      return await this.#shutDown();
    } finally {
      this.#launcher.removeSecrets();
    }
  }

  /** A second call kills the nodes, even those that are still saving. */
  stop(): void {
    this.#stopRequestedAtMs ??= monotonicMs();
    this.#requestStop();
    if (monotonicMs() - this.#stopRequestedAtMs <= SAME_SIGNAL_MS) return;
    for (const child of [...this.#nodes, this.#proxy]) void child?.stop("SIGKILL");
  }

  #supervise(member: Member, first: Member): SupervisedProcess {
    const options = {
      name: `node ${member.port}`,
      args: member.args,
      prepare: async (): Promise<undefined> => {
        const config = configOf(member);
        if (!hasSavedPeers(config))
          await fetchSettings(this.#pool, this.#resolve, this.plan.peers, config, configOf(first));
      },
      onChange: () => this.#reportReadiness(),
      onRestart: () => this.#agent.onNodeRestart(),
    };
    return new SupervisedProcess(options, this.log);
  }

  #reportReadiness(): void {
    if (this.#stopRequestedAtMs !== undefined) return;
    const stopped = this.#nodes.find(({ problem }) => problem !== undefined);
    this.#readiness.report(stopped?.problem ?? this.#agent.problem ?? this.#proxy?.problem);
  }

  async #shutDown(): Promise<boolean> {
    const { log } = this;
    log.notice("Stopping the host.");
    this.#readiness.reportStopping();
    for (const node of this.#nodes) node.freeze();
    this.#agent.stop();
    await this.#state.change({ activity: "stop" });
    await failOverAll(this.#pool, this.#settings, log).catch((error: unknown) =>
      log.warn(`Cannot hand the masters over: ${reasonOf(error)}`),
    );
    await this.#proxy?.stop("SIGTERM");
    const timer = after(SLOW_STOP_MS, () =>
      log.warn("A node is still saving its data, or cannot save it. A second signal kills it."),
    );
    const endings = await Promise.all(this.#nodes.map((node) => node.stop("SIGTERM")));
    timer.stop();
    const failures = endings.flatMap((ending, i) => {
      // SIGTERM kills a node only before it has installed its handler, when it has no data yet.
      const isClean =
        ending === undefined ||
        ("code" in ending ? ending.code === 0 : "signal" in ending && ending.signal === "SIGTERM");
      return isClean ? [] : `Node ${this.plan.ports[i]} ${describeExit(ending)}.`;
    });
    for (const failure of failures) log.warn(failure);
    log.notice("The host has stopped.");
    return failures.length === 0;
  }
}
