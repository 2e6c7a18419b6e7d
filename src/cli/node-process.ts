// Runs a node as a standalone process. Handles signals, exit codes, the PID file, the process title, and
// readiness notifications to systemd or upstart.
import { toUnicode } from "../base/byte-text.ts";
import type { Config } from "../config/config.ts";
import { withMemoryAdvice } from "../config/start.ts";
import { titleOf } from "../config/title.ts";
import { VERSION } from "../config/version.ts";
import { chooseEngine, chosenEngine, type EngineBuild } from "../engine/binary.ts";
import { onParentExit, onRelayedSignal, onParentMessage, initialMessages } from "../io/children.ts";
import { after, every, processMs, steadyMs } from "../io/clock.ts";
import { absolute, DiskError, problemOf, readText, remove, replaceFile, setMode } from "../io/disk.ts";
import { bunHeap, NodeGarbageLimiter } from "../io/memory/garbage.ts";
import { writeBatch } from "../io/output/write-batch.ts";
import { enablePoller, listenToGroups, poller } from "../io/poller/process-poller.ts";
import {
  canSetProcessTitle,
  exit,
  onSignal,
  onUncaught,
  processId,
  releaseStartupMemory,
  setProcessTitle,
  SAME_SIGNAL_MS,
} from "../io/process.ts";
import { runtime } from "../io/runtime.ts";
import { type ServiceManager, serviceManager, notifySystemd, notifyUpstart } from "../io/service-manager.ts";
import { isLoopbackBind } from "../io/serving/addresses.ts";
import { DiskFailure, SimulatedFailure } from "../server/base/status.ts";
import { CRASH_EXIT_CODE } from "../server/introspection/crash-report.ts";
import { signalRequest } from "../server/lifecycle/shutdown.ts";
import { Node } from "../server/node.ts";
import { SIMULATE_DATA_LOSS } from "./chaos/data-loss.ts";
import type { NetworkFaultMessage } from "./chaos/node-network.ts";
import { provideEngine } from "./engine-build.ts";
import { WarmUp } from "./warm-up/warm-up.ts";

/** The exit code of redis-sentinel after SENTINEL SIMULATE-FAILURE. */
const SIMULATED_EXIT_CODE = 99;

/**
 * Delay before the startup banner is logged. A process's first output takes 10 ms. The delay lets the node
 * first serve clients that are already waiting.
 */
const BANNER_DELAY_MS = 5;

/** The cron's default period, so that both share a timer. */
const GARBAGE_CHECK_MS = 100;
/** An idle node checks its garbage, and lets Bun's allocator release memory, only once in this many periods. */
const IDLE_GARBAGE_TICKS = 10;

/** Default name of a daemon's PID file, in the `dir` directory. Used if `pidfile` is not set. */
const DAEMON_PID_FILE = "slotmesh.pid";

/** The node to which the process's handlers apply. Only a server with a bucket ever has a second one. */
let current!: { readonly node: Node; removePidFile(): void; isExitRequested: boolean };

/**
 * Runs the node until the process exits. Resolves when the data is loaded, and rejects if the node cannot
 * start.
 * @param startedDaemon called when the node has loaded its data; undefined if this process is not a
 * daemon
 * @param readConfig reads the configuration again, for the next node of a server that has lost its bucket
 */
export async function runNode(
  config: Config,
  engine: EngineBuild,
  startedDaemon: (() => void) | undefined,
  readConfig: () => Config,
): Promise<void> {
  const isFirst = current === undefined;
  const manager = serviceManager(config.value("supervised"));
  if (manager === "systemd") notifySystemd("STATUS=Loading the data");
  if (isFirst) enablePoller();
  const node = await makeNode(config, engine);
  const running = (current = { node, removePidFile: (): void => {}, isExitRequested: false });
  if (isFirst) installProcessHandlers();
  listenToGroups(node.domain, node.layers.execution.dispatcher);
  // Replace the title before the data is loaded, because the command line may contain a password.
  if (canSetProcessTitle && config.flag("set-proc-title"))
    config.watch("proc-title-template", () => setProcessTitle(toUnicode(titleOf(config))));
  const warmUp = config.flag("warm-up") && !config.isSentinel ? new WarmUp(node) : undefined;
  node.onCrash = (cause) => {
    running.removePidFile();
    exit(exitCodeAfter(cause));
  };
  node.onShutdown = () => {
    // Notify only after the data is saved: systemd kills a service that takes too long after STOPPING=1.
    if (manager === "systemd") notifySystemd("STOPPING=1");
    node.stop();
    running.removePidFile();
    exit(0);
  };
  if (config.hasBucket) {
    const { serveBucket } = await import("./bucket-server.ts");
    const runNext = (next: Config): Promise<void> => runNode(next, engine, undefined, readConfig);
    serveBucket(node, { isFirst, isExitRequested: () => running.isExitRequested, readConfig, runNext });
  }
  for (const message of initialMessages())
    if (message === SIMULATE_DATA_LOSS) await loseData(node);
    else await onNetworkFault(node, message as NetworkFaultMessage);
  try {
    await node.start(() => {
      if (startedDaemon !== undefined && config.isDefault("pidfile"))
        config.recordPath("pidfile", DAEMON_PID_FILE);
      running.removePidFile = writePidFile(node);
    });
  } catch (error) {
    running.removePidFile();
    throw error;
  }
  startedDaemon?.();
  logConfigWarnings(node);
  notifyReady(node, manager);
  after(BANNER_DELAY_MS, () => {
    logBanner(node);
    releaseStartupMemory();
  });
  node.domain.within(() => tuneBunHeap(node));
  warmUp?.start();
}

/** Limits the garbage of a working node, and keeps Bun's allocator from scanning the heap of an idle node. */
function tuneBunHeap({ memory, layers }: Node): void {
  if (bunHeap === undefined) return;
  const limiter = new NodeGarbageLimiter(bunHeap, () => memory.bytes.length);
  const { cron } = layers.writes;
  let ticks = 0;
  every(GARBAGE_CHECK_MS, () => {
    if (++ticks % IDLE_GARBAGE_TICKS === 0 || !cron.isIdle) limiter.check(processMs());
    else poller?.waitIdle(GARBAGE_CHECK_MS);
  });
}

async function loseData(node: Node): Promise<void> {
  const { DataFiles } = await import("../embed/nodes/data-files.ts");
  new DataFiles(node).removeAll();
  node.cluster?.skipRestartCheck();
}

async function onNetworkFault(node: Node, message: NetworkFaultMessage): Promise<void> {
  (await import("./chaos/node-network.ts")).applyNetworkFault(node, message);
}

async function makeNode(config: Config, engine: EngineBuild): Promise<Node> {
  provideEngine(engine);
  chooseEngine(engine);
  const role = config.isSentinel ? await import("../server/sentinel/role.ts") : undefined;
  const node = withMemoryAdvice(() => new Node(config, true, role));
  node.cluster?.enableAddressCheck(acceptsRemoteClients(node));
  return node;
}

function acceptsRemoteClients({ clients, config }: Node): boolean {
  const isProtected = config.flag("protected-mode") && clients.users.default.rules.isPasswordless;
  return !isProtected && !config.value("bind").every(isLoopbackBind);
}

function exitCodeAfter(cause: unknown): number {
  if (cause instanceof DiskFailure) return 1;
  return cause instanceof SimulatedFailure ? SIMULATED_EXIT_CODE : CRASH_EXIT_CODE;
}

/**
 * Installs the signal handlers. Also installs the handlers for a parent `slotmesh cluster` process that
 * relays a signal or exits. All these handlers also work while the node loads its data.
 */
function installProcessHandlers(): void {
  let signalledAtMs = 0;
  const shutDown = (signal: "SIGTERM" | "SIGINT"): void => {
    const { node } = current;
    const { isInProgress } = node.shutdown;
    if (signal === "SIGINT" && isInProgress && steadyMs() - signalledAtMs > SAME_SIGNAL_MS) {
      node.log.write("warning", "Received SIGINT again, exiting now.");
      node.domain.abort();
      current.removePidFile();
      exit(1);
    }
    if (!isInProgress) signalledAtMs = steadyMs();
    node.log.write("warning", `Received ${signal} scheduling shutdown...`);
    current.isExitRequested = true;
    node.shutdown.request(
      signalRequest(node.config, signal),
      (error) => (current.isExitRequested = error === undefined),
    );
  };
  // Handle the signal in the node's fault domain (the scope that owns the node's open files, see
  // io/fault-domain.ts), as for a client's SHUTDOWN. If the save is then aborted, the domain removes its
  // temporary file.
  const onShutdownSignal = (signal: "SIGTERM" | "SIGINT"): void => {
    const { domain } = current.node;
    if (domain.hasEnded) exit(0); // between two nodes
    domain.run(shutDown, signal, undefined);
  };
  for (const signal of ["SIGTERM", "SIGINT"] as const) onSignal(signal, () => onShutdownSignal(signal));
  onUncaught((cause) => current.node.domain.fail(cause));
  onRelayedSignal((signal) => {
    if (signal === "SIGTERM") return onShutdownSignal(signal);
    if (signal === "SIGCONT") return current.node.domain.resume();
    writeBatch.flush();
    current.node.domain.pause();
  });
  onParentMessage((message) => void onNetworkFault(current.node, message as NetworkFaultMessage));
  onParentExit(() => {
    const { node } = current;
    node.domain.resume();
    node.log.write("warning", "The cluster's supervisor process has exited, shutting down.");
    node.shutdown.prepare({ save: undefined, now: true, force: true });
    node.onShutdown();
  });
}

function logConfigWarnings({ config, log }: Node): void {
  for (const warning of [...config.lineWarnings, ...config.ignoredDirectiveWarnings()]) log.warn(warning);
}

function notifyReady({ config, log }: Node, manager: ServiceManager | undefined): void {
  const expected = config.value("supervised");
  if (manager === "upstart") return notifyUpstart();
  if (manager === undefined && ["no", "auto"].includes(expected)) return;
  const failure =
    manager === undefined
      ? `this process was not started by ${expected}`
      : notifySystemd("READY=1\nSTATUS=Ready to accept connections");
  if (failure !== undefined)
    log.warn(`Could not notify the service manager that the node is ready: ${failure}`);
}

/**
 * Writes the PID to `pidfile`, if that is set. Returns a function that removes the file, unless another
 * process has overwritten it.
 */
function writePidFile(node: Node): () => void {
  const name = node.config.path("pidfile");
  if (name === "") return () => {};
  const path = absolute(name, node.directory);
  const text = `${processId}\n`;
  try {
    replaceFile(path, text);
    problemOf(() => setMode(path, 0o644)); // monitoring runs as another user
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    node.log.write("warning", `Failed to write PID file ${path}: ${error.reason}`);
  }
  return () => {
    try {
      if (readText(path) === text) remove(path);
    } catch {
      // A missing or inaccessible file must not prevent the exit.
    }
  };
}

function logBanner(node: Node): void {
  const { port, busPort } = node;
  const { mode } = node.config;
  const role = { standalone: "cluster mode off", sentinel: "sentinel", cluster: `bus port ${busPort}` }[mode];
  if (chosenEngine() === "debug")
    node.log.write(
      "warning",
      "Running the debug engine, which checks its data structures after each command and is slow.",
    );
  const tlsPort = node.config.number("tls-port");
  const ports = `port ${node.config.number("port")}${tlsPort === 0 ? "" : `, TLS port ${tlsPort}`}`;
  node.log.write("notice", `slotmesh ${VERSION}, ${runtime}, ${ports}, ${role}, PID: ${processId}`);
  const option = mode === "cluster" ? "-c " : "";
  const first = mode === "sentinel" ? "sentinel masters" : "set key value";
  const socket = node.config.path("unixsocket");
  const where =
    port === 0 ? `-s ${socket}` : `-p ${port}${port === tlsPort ? tlsFlagsHint(node.config) : ""}`;
  node.log.write("notice", `Ready to accept connections. Try: redis-cli ${option}${where} ${first}`);
  if (socket !== "") node.log.write("notice", `Ready to accept connections at ${socket}`);
}

function tlsFlagsHint(config: Config): string {
  const identity = config.value("tls-auth-clients") === "yes" ? " --cert <file> --key <file>" : "";
  return ` --tls --cacert <file>${identity}`;
}
