// The entry point of `slotmesh host`.
import { count } from "../../base/numbers.ts";
import { VERSION } from "../../config/version.ts";
import { nowMs } from "../../io/clock.ts";
import { absolute, attempt, makeDirectory } from "../../io/disk.ts";
import { lockFile } from "../../io/lock.ts";
import { canSetProcessTitle, exit, ignoreSignals, onSignal, setProcessTitle } from "../../io/process.ts";
import { usableResources } from "../../io/resources.ts";
import { runtime } from "../../io/runtime.ts";
import { Log } from "../../io/serving/log.ts";
import { PortInUseError, StartError } from "../../io/serving/start-error.ts";
import { retryWhile } from "../../io/time/polling.ts";
import { isSecretFlag } from "../cluster/node-flags.ts";
import { requireFreePorts } from "../cluster/ports.ts";
import { provideEngine } from "../engine-build.ts";
import { type HostPlan, planHost, portsOf } from "./host-plan.ts";
import { findOwnAddress } from "./own-address.ts";
import { HostSupervisor } from "./supervisor.ts";

/** The nodes of a killed supervisor keep their ports until they have saved their data. */
const PORT_WAIT = { intervalMs: 100, timeoutMs: 3000 };

/** @param args the arguments after `host`, as byte strings (one character per byte) */
export async function runHost(args: readonly string[]): Promise<never> {
  let supervisor: HostSupervisor | undefined;
  for (const signal of ["SIGTERM", "SIGINT"] as const)
    onSignal(signal, () => (supervisor === undefined ? exit(0) : supervisor.stop()));
  ignoreSignals("SIGHUP", "SIGALRM"); // like a server: closing the terminal must not stop the host
  const plan = planHost(args, usableResources());
  if (canSetProcessTitle && args.some((arg) => isSecretFlag(arg.replace("=", " "))))
    setProcessTitle(`slotmesh host --port ${plan.ports[0]}`); // hides the passwords from ps
  const address = await findOwnAddress(plan.config, plan.peers);
  lockDirectory(plan.dir);
  const isPortInUse = (error: unknown): boolean => error instanceof PortInUseError;
  await retryWhile(isPortInUse, () => requireFreePorts(address.listenIp, portsOf(plan)), PORT_WAIT);
  provideEngine(plan.engine);
  const log = logOf(plan);
  supervisor = new HostSupervisor(plan, address, log);
  const share = `${Math.floor(plan.shareBytes / 2 ** 20)} MiB`;
  log.notice(`slotmesh ${VERSION}, ${runtime}, host with ${count(plan.ports.length, "node")} of ${share}`);
  for (const warning of plan.warnings) log.warn(warning);
  return exit((await supervisor.run()) ? 0 : 1);
}

/** The lock lasts until the process exits. */
function lockDirectory(dir: string): void {
  const path = absolute("host.lock", dir);
  makeDirectory(dir);
  if (attempt(path, () => lockFile(path)) === undefined)
    throw new StartError(`another slotmesh host is using ${dir}`);
}

function logOf({ config }: HostPlan): Log {
  const log = new Log(undefined, nowMs);
  log.format = config.value("log-format");
  log.timestampFormat = config.value("log-timestamp-format");
  log.role = "H";
  return log;
}
