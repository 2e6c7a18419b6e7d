// Implements the SENTINEL subcommands that change the sentinel's state. Read-only subcommands access the
// state directly, in commands/handlers.ts.
import { ReplyError } from "../resp/errors.ts";
import { disconnect } from "./connections.ts";
import { isEpoch, vote } from "./election.ts";
import { startFailover } from "./failover.ts";
import type { Master } from "./instance.ts";
import { addMaster, removeMaster, resetMaster } from "./masters.ts";
import { type MasterOption, type SentinelOption, setMasterOption, setSentinelOption } from "./options.ts";
import { bestReplica } from "./promotion.ts";
import { parseAddress, type SentinelState } from "./state.ts";
import type { StepContext } from "./step-context.ts";

export interface MasterView {
  readonly isDown: boolean;
  /**
   * ID of the sentinel that this sentinel voted for. Undefined if no vote was requested or none can be
   * reported.
   */
  readonly leader: string | undefined;
  readonly epoch: number;
}

/**
 * SENTINEL IS-MASTER-DOWN-BY-ADDR.
 * @param candidate ID of the sentinel that requests this sentinel's vote, or undefined if no vote is
 * requested
 */
export function viewOfMaster(
  step: StepContext,
  host: string,
  port: number,
  epoch: number,
  candidate: string | undefined,
): MasterView {
  const { state } = step;
  const master = state.masterAt({ host, port });
  const isDown = state.tiltSinceMs === undefined && master?.isDown === true;
  const isVote = candidate !== undefined && isEpoch(epoch);
  if (master === undefined || !isVote) return { isDown, leader: undefined, epoch: 0 };
  return { isDown, ...vote(step, master, epoch, candidate) };
}

/**
 * Removes the vote from the reply if the vote could not be saved. After a restart, this sentinel would forget
 * an unsaved vote and could vote for another candidate in the same epoch.
 */
export function withoutUnsavedVote({ isSaved }: SentinelState, view: MasterView): MasterView {
  return isSaved ? view : { isDown: view.isDown, leader: undefined, epoch: 0 };
}

/**
 * SENTINEL FAILOVER: starts a failover that needs no votes, even if the master is up. Throws a ReplyError if
 * it cannot start.
 */
export function failOver(step: StepContext, master: Master): void {
  if (master.failover.phase !== "none") throw new ReplyError("INPROG Failover already in progress");
  if (bestReplica(step, master) === undefined)
    throw new ReplyError("NOGOODSLAVE No suitable replica to promote");
  step.log("warning", `Executing user requested FAILOVER of '${master.name}'`);
  startFailover(step, master, true);
}

/** SENTINEL MONITOR. Throws a ReplyError for invalid arguments or a duplicate name. */
export function monitor(step: StepContext, name: string, host: string, port: string, quorum: number): void {
  const { state, nowMs } = step;
  if (quorum <= 0) throw new ReplyError("ERR Quorum must be 1 or greater.");
  if (!state.isValidHost(host)) throw new ReplyError("ERR Invalid IP address or hostname specified");
  const address = parseAddress(state, host, port);
  if (typeof address === "string") throw new ReplyError(`ERR ${address}`);
  const master = addMaster(state, name, address, quorum, nowMs);
  if (master === undefined) throw new ReplyError("ERR Duplicate master name.");
  step.save();
  step.emitInstanceEvent("warning", "+monitor", master, ` quorum ${quorum}`);
}

/** SENTINEL REMOVE. */
export function stopMonitoring(step: StepContext, master: Master): void {
  step.emitInstanceEvent("warning", "-monitor", master);
  removeMaster(step, master);
  step.save();
}

/** SENTINEL RESET. */
export function reset(step: StepContext, masters: readonly Master[]): void {
  for (const master of masters) resetMaster(step, master);
  if (masters.length > 0) step.save();
}

/**
 * Applies one option of SENTINEL SET.
 * @param givenName the option name as the client sent it
 * @returns the index of the invalid value, or undefined on success
 */
export function changeMaster(
  step: StepContext,
  master: Master,
  option: MasterOption,
  givenName: string,
  values: readonly string[],
): number | undefined {
  const invalidIndex = setMasterOption(master, option, values);
  if (invalidIndex !== undefined) return invalidIndex;
  step.save();
  if (option.type === "credential")
    for (const { link } of [master, ...master.replicas.values()]) disconnect(step, link);
  const shown = option.name === "auth-pass" ? ["******"] : values;
  step.emitInstanceEvent("warning", "+set", master, ` ${[givenName, ...shown].join(" ")}`);
  return undefined;
}

/** SENTINEL CONFIG SET. The values must be valid. */
export function setGlobalOptions(step: StepContext, values: ReadonlyMap<SentinelOption, string>): void {
  const { state } = step;
  for (const [option, value] of values) setSentinelOption(state, option, value);
  step.save();
  if (values.keys().some(({ field }) => field === "user" || field === "password")) {
    for (const { kind, link } of state.instances()) if (kind === "sentinel") disconnect(step, link);
  }
}
