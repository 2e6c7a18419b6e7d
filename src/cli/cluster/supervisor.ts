// The supervisor process of `slotmesh cluster`. It starts one process per node, forms the cluster, and
// monitors the processes.
// The supervisor also listens on a control socket, through which `slotmesh chaos` injects faults.
import { CommandLink, retryOn, withLink, withLinks } from "../../client/command-link.ts";
import { causeOf, isErrorReply } from "../../client/errors.ts";
import type { Target } from "../../client/resp-client.ts";
import type { Dashboard } from "../../dashboard/dashboard.ts";
import type { ExitStatus } from "../../io/children.ts";
import { after, steadyMs } from "../../io/clock.ts";
import {
  absolute,
  bytesInDirectory,
  directoryOf,
  makeTemporaryDirectory,
  pathAndReasonOf,
  readText,
  removeDirectory,
} from "../../io/disk.ts";
import {
  canSetProcessTitle,
  exit,
  ignoreSignals,
  isIgnored,
  onSignal,
  print,
  printError,
  printWarning,
  SAME_SIGNAL_MS,
  setProcessTitle,
} from "../../io/process.ts";
import { StartError } from "../../io/serving/start-error.ts";
import type { Listener } from "../../io/sockets.ts";
import { retryWhile } from "../../io/time/polling.ts";
import { TlsError } from "../../io/tls/errors.ts";
import { provideCertificates } from "../../local-cluster/local-tls.ts";
import { recordPinned } from "../../local-cluster/pinned-marker.ts";
import { listenForControl } from "../chaos/control-socket.ts";
import { Faults, type Supervised } from "../chaos/faults.ts";
import { provideEngine } from "../engine-build.ts";
import type { RestService } from "../rest/service.ts";
import type { RunningNode } from "../running-node.ts";
import { type Announcement, jsonOf, tableOf } from "./announcement.ts";
import { ClusterFormation } from "./cluster-formation.ts";
import { planCluster, type ClusterPlan } from "./cluster-plan.ts";
import type { Formation, Ready } from "./formation.ts";
import { Launcher } from "./launcher.ts";
import { isSecretFlag } from "./node-flags.ts";
import { describeNodeExit, NodeProcesses } from "./node-processes.ts";
import type { OwnProxy } from "./own-proxy.ts";
import { requireDistinct, requireFreePorts } from "./ports.ts";
import { SentinelFormation } from "./sentinel-formation.ts";

/** Base timeout for the nodes to respond, and then again for them to agree about the topology. */
const READY_TIMEOUT_MS = 30_000;
/** The slowest expected loading speed on a busy machine. Extends READY_TIMEOUT_MS for large snapshots. */
const LOAD_BYTES_PER_MS = 5000;
/**
 * Time allowed for a node to exit. After this time, a node in a temporary directory is killed. A node whose
 * files are kept (`--dir`) may still be saving, so only a warning is printed.
 */
const STOP_TIMEOUT_MS = 15_000;
const POLL_MS = 10;
/** Number of log lines to show for a node that fails to start. */
const SHOWN_LINES = 8;

/** Runs a cluster until a signal stops it or all nodes have exited, then exits the process. */
export async function runCluster(args: readonly string[]): Promise<never> {
  const plan = planCluster(args);
  if (canSetProcessTitle && plan.directives.some(isSecretFlag))
    setProcessTitle(`slotmesh cluster --port ${plan.ports[0]}`); // hides the passwords from ps
  await new Supervisor(plan).run();
  return exit(0);
}

class Supervisor implements Supervised {
  readonly #dir: string;
  readonly #formation: Formation;
  readonly #processes: NodeProcesses = new NodeProcesses({
    phase: () => (this.#isStopping ? "stopping" : this.#isReady ? "running" : "forming"),
    faultMessages: () => this.#faults.network.activeFaultMessages,
    untilReplaced: (port) => this.untilReplaced(port),
    untilAnswering: (node) =>
      withLink(this.connectTo(node), (link) =>
        retryOn("LOADING ", steadyMs() + this.#readyTimeoutMs(), () => link.ask("PING")),
      ),
    onAllExited: () => this.#ended.resolve(),
  });
  readonly nodes = this.#processes.nodes;
  readonly #links: CommandLink[] = [];
  readonly #faults = new Faults(this);
  #launcher: Launcher | undefined;
  #proxy: OwnProxy | undefined;
  #isReady = false;
  #isStopping = false;
  #isStopRequested = false;
  #stopRequestedAtMs = 0;
  /** Resolves when a stop is requested or the last node has exited. */
  readonly #ended = Promise.withResolvers<void>();

  constructor(private readonly plan: ClusterPlan) {
    this.#formation = this.hasSentinels ? new SentinelFormation(plan) : new ClusterFormation(plan);
    this.#dir = plan.dir === undefined ? makeTemporaryDirectory("slotmesh-") : absolute(plan.dir);
  }

  get nodeTimeoutMs(): number {
    return this.plan.nodeTimeoutMs;
  }

  get hasSentinels(): boolean {
    return this.plan.sentinelPorts.length > 0;
  }

  async run(): Promise<void> {
    for (const signal of ["SIGINT", "SIGTERM"] as const) onSignal(signal, () => this.#requestStop());
    // Stop when the terminal closes, unless started with `nohup`.
    if (!isIgnored("SIGHUP")) onSignal("SIGHUP", () => this.#requestStop());
    ignoreSignals("SIGALRM");
    const startedAtMs = steadyMs();
    try {
      for (const warning of this.plan.warnings) printWarning(warning);
      const ports = [...this.#formation.ports, ...this.plan.metricsPorts];
      const { proxyPort } = this.plan;
      if (proxyPort !== undefined)
        ports.push({ port: proxyPort, what: `port ${proxyPort}, the proxy port,` });
      requireDistinct(ports);
      await requireFreePorts(this.plan.host, ports);
      provideEngine(this.plan.engine);
      await this.#startNodes();
      const ready = await this.#untilReady();
      if (ready !== undefined) await this.#startProxy();
      if (ready !== undefined && !this.#isStopping) {
        const dashboard = await this.#startDashboard();
        const rest = await this.#startRest();
        const control = await this.#openControlSocket();
        this.#announce(ready, steadyMs() - startedAtMs, {
          dashboard: dashboard?.url,
          rest: rest?.endpoint,
          proxy: this.#proxy?.endpoint,
        });
        await this.#ended.promise;
        control?.stop();
        await dashboard?.stop();
        await rest?.stop();
      }
    } finally {
      await this.#proxy?.stop();
      await this.#stopNodes();
      this.#launcher?.removeSecrets();
      if (this.plan.dir === undefined) removeDirectory(this.#dir);
    }
    if (!this.#isStopRequested) throw new StartError("all nodes have exited");
  }

  async #startProxy(): Promise<void> {
    if (this.plan.proxyPort === undefined) return;
    const { startOwnProxy } = await import("./own-proxy.ts");
    this.#proxy = await startOwnProxy(this.plan, this.#dir, this.nodes[0]!, () => this.#isStopping);
  }

  async #startDashboard(): Promise<Dashboard | undefined> {
    if (!this.plan.hasDashboard) return undefined;
    return (await import("./own-dashboard.ts")).startOwnDashboard(this.plan, this.nodes, this.#faults);
  }

  async #startRest(): Promise<RestService | undefined> {
    if (this.plan.rest === undefined) return undefined;
    return (await import("./own-rest.ts")).startOwnRest(this.plan, this.plan.rest, this.nodes);
  }

  /** Opens the control socket. A failure is only reported, because the cluster works without it. */
  async #openControlSocket(): Promise<Listener | undefined> {
    try {
      return await listenForControl(this.plan.ports[0]!, (words) => this.#faults.execute(words));
    } catch (error) {
      printError(`slotmesh chaos is unavailable for this cluster: ${pathAndReasonOf(error)}\n`);
      return undefined;
    }
  }

  #requestStop(): void {
    if (this.#isStopRequested) return this.#forceStop();
    this.#isStopRequested = true;
    this.#stopRequestedAtMs = steadyMs();
    this.#isStopping = true;
    if (!this.plan.isJson) print("stopping all nodes\n");
    for (const link of this.#links) link.close();
    this.#ended.resolve();
  }

  /** Handles a second stop signal: kills all nodes, even those that are still saving. */
  #forceStop(): void {
    if (steadyMs() - this.#stopRequestedAtMs < SAME_SIGNAL_MS) return;
    for (const { child } of this.nodes) child.signal("SIGKILL");
  }

  async #startNodes(): Promise<void> {
    const { tls, host } = this.plan;
    const certificates =
      tls?.hasCertificate === false ? await provideCertificates(this.#dir, host) : undefined;
    this.#launcher = new Launcher(this.plan, certificates);
    for (const member of this.#formation.prepare(this.#dir, this.#launcher))
      await this.#processes.add(member);
  }

  async untilReplaced(port: number): Promise<string | undefined> {
    const others = (): Target[] =>
      this.#isStopping
        ? []
        : this.nodes.filter(({ state }) => state === "running").map((each) => each.target());
    return await this.#formation.untilReplaced?.(port, others);
  }

  start(node: RunningNode, messages: readonly string[] = []): Promise<void> {
    return this.#processes.restart(node, messages);
  }

  async untilHealthy(): Promise<void> {
    const openings = this.nodes.map((node) => this.connectTo(node));
    await withLinks(openings, (links) => this.#formation.untilHealthy(links, this.#readyTimeoutMs()));
  }

  /** Returns undefined if a stop is requested first. Throws a StartError if a node exits first. */
  async #untilReady(): Promise<Ready | undefined> {
    const failure = Promise.race(this.nodes.map(async (node) => ({ node, ending: await node.child.ended })));
    const ready = this.#connect().then((links) => this.#formation.untilReady(links, this.#readyTimeoutMs()));
    try {
      const first = await Promise.race([ready, failure]);
      if (this.#isStopping) return undefined;
      if ("node" in first) throw new StartError(describeFailure(first.node, first.ending));
      recordPinned(this.#dir, this.plan.isPinned);
      this.#isReady = true;
      return first;
    } catch (error) {
      if (this.#isStopRequested) return undefined;
      this.#isStopping = true;
      if (error instanceof StartError || !(error instanceof Error)) throw error;
      throw new StartError(error.message);
    } finally {
      ready.catch(() => {}); // already reported, or no longer needed
      for (const link of this.#links) link.close();
    }
  }

  /** Returns the readiness timeout, extended by the time that the nodes may need to load their RDB files. */
  #readyTimeoutMs(): number {
    const dirs = this.nodes.map(({ logPath }) => directoryOf(logPath));
    const bytes = dirs.reduce((sum, dir) => sum + bytesInDirectory(dir, ".rdb"), 0);
    return READY_TIMEOUT_MS + bytes / LOAD_BYTES_PER_MS;
  }

  /** Connects to all nodes, and returns the links in the order of `nodes`. */
  async #connect(): Promise<readonly CommandLink[]> {
    const attempts = this.nodes.map(async (node) => {
      const link = await this.connectTo(node);
      this.#links.push(link);
      return link;
    });
    return await Promise.all(attempts);
  }

  /** Connects to a node, retrying until the node listens or the readiness timeout expires. */
  async connectTo(node: RunningNode): Promise<CommandLink> {
    const target = node.target();
    const timeoutMs = this.#readyTimeoutMs();
    const isTransient = (error: unknown): boolean => !this.#isStopping && !isPermanent(error);
    const open = (): Promise<CommandLink> => CommandLink.open(target, timeoutMs);
    return await retryWhile(isTransient, open, { intervalMs: POLL_MS, timeoutMs });
  }

  #announce(
    ready: Ready,
    tookMs: number,
    services: Pick<Announcement, "dashboard" | "rest" | "proxy">,
  ): void {
    const { plan } = this;
    const pidOf = (port: number): number | undefined =>
      this.nodes.find((node) => node.port === port)?.child.pid;
    const access = { tls: this.#launcher!.clientTls, login: this.nodes.at(-1)!.login() };
    const announcement = { ...access, ...services, ready, plan, dir: this.#dir, tookMs, pidOf };
    print(plan.isJson ? jsonOf(announcement) : tableOf(announcement));
  }

  async #stopNodes(): Promise<void> {
    this.#isStopping = true;
    this.#faults.policy.releaseAll(); // otherwise masters would wait for unreachable replicas
    const ending = this.nodes.map(async (node) => {
      node.child.signal("SIGTERM");
      const timer = after(STOP_TIMEOUT_MS, () => {
        if (this.plan.dir !== undefined) {
          const where = `node ${node.port} has not exited: it is still saving its data, or cannot save it. Its log: ${node.logPath}`;
          return printError(`${where}\npress Ctrl-C again to kill it; unsaved data will be lost\n`);
        }
        printError(`node ${node.port} did not exit in time: killing process ${node.child.pid}\n`);
        node.child.signal("SIGKILL");
      });
      await node.child.ended;
      timer.stop();
    });
    await Promise.all(ending);
  }
}

/** True if the node rejected the credentials or the certificates, so that a retry cannot succeed. */
function isPermanent(error: unknown): boolean {
  const cause = causeOf(error);
  if (cause instanceof TlsError) return cause.kind !== "closed" && cause.kind !== "timeout";
  return isErrorReply(error, "WRONGPASS");
}

function describeFailure(node: RunningNode, ending: ExitStatus): string {
  const tail = readText(node.logPath).trimEnd().split("\n").slice(-SHOWN_LINES);
  return [
    `node ${node.port} ${describeNodeExit(ending)} before it was ready; the end of its log:`,
    ...tail,
  ].join("\n  ");
}
