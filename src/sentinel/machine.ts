// The sentinel state machine: it receives events and returns effects. It contains all monitoring, election
// and failover logic, and has no access to sockets, clocks, disks or processes.
//
// How the server drives the state machine:
// - Build the state from the configuration file (configuration.ts) and call `start` once. Then call `step`
//   with a `tick` every 50 ms, and with other events as they occur. `nowMs` is Unix time in milliseconds.
// - Execute the returned effects in order.
// - Run commands from operators and other sentinels through `runRequest`, and execute the effects before
//   replying.
//
// If two ticks are more than `tilt-trigger` (2 s) apart, the sentinel enters TILT mode, which suspends
// failure detection and failovers for `tilt-period` (30 s).
import { fromUnicode } from "../base/byte-text.ts";
import type { Random } from "../cluster/options.ts";
import { checkDown, checkObjectivelyDown } from "./availability.ts";
import { closeCommandConnection, closeHelloConnection, reconnect, sendPeriodically } from "./connections.ts";
import { askPeers } from "./election.ts";
import type { SentinelEffect, SentinelEvent } from "./events.ts";
import { advanceFailover, startWhenDue, withdraw } from "./failover.ts";
import type { ChannelId, Instance, Master } from "./instance.ts";
import { handleMessage, handleReply } from "./replies.ts";
import type { SentinelState } from "./state.ts";
import { StepContext } from "./step-context.ts";

/** Delay before retrying a failed save of the configuration file. */
const SAVE_RETRY_MS = 1000;

export class SentinelMachine {
  readonly #step: StepContext;
  #lastTickMs: number;
  #saveFailedAtMs = 0;

  constructor(
    readonly state: SentinelState,
    random: Random,
    nowMs: number,
  ) {
    this.#step = new StepContext(state, random);
    this.#lastTickMs = nowMs;
  }

  /** Starts monitoring. Must be called before any other method. */
  start(nowMs: number): readonly SentinelEffect[] {
    return this.#run(nowMs, (step) => {
      step.save(); // check that the file is writable: a sentinel must be able to persist its votes
      for (const master of step.state.masters.values())
        step.emitInstanceEvent("warning", "+monitor", master, ` quorum ${master.settings.quorum}`);
    }).effects;
  }

  step(event: SentinelEvent, nowMs: number): readonly SentinelEffect[] {
    return this.#run(nowMs, (step) => this.#handle(step, event)).effects;
  }

  /** Leaves TILT mode early, and ignores a stall that the next tick would detect. For the library's `reset`. */
  endTilt(nowMs: number): void {
    this.#lastTickMs = nowMs;
    this.state.tiltSinceMs = undefined;
  }

  /** Runs a client's request as one step. Returns the request's result and the effects to execute. */
  runRequest<Answer>(
    action: (step: StepContext) => Answer,
    nowMs: number,
  ): { readonly answer: Answer; readonly effects: readonly SentinelEffect[] } {
    return this.#run(nowMs, action);
  }

  #run<Answer>(
    nowMs: number,
    work: (step: StepContext) => Answer,
  ): { answer: Answer; effects: SentinelEffect[] } {
    const step = this.#step;
    step.nowMs = nowMs;
    step.effects = [];
    step.mustSave = false;
    const answer = work(step);
    this.#runScripts(step);
    const { effects } = step;
    return { answer, effects: step.mustSave ? [{ type: "persist" }, ...effects] : effects };
  }

  #handle(step: StepContext, event: SentinelEvent): void {
    const { state, nowMs } = step;
    switch (event.type) {
      case "tick":
        return this.#tick(step);
      case "connected": {
        const link = state.channels.get(event.channel);
        if (link?.commands === event.channel) link.localIp = event.localIp;
        return;
      }
      case "closed":
        return this.#onClosed(step, event.channel);
      case "replied": {
        const link = state.channels.get(event.channel);
        if (link === undefined) return; // the connection was closed before this reply arrived
        const { owners } = link;
        if (link.commands === event.channel) handleReply(step, link, event.value);
        else handleMessage(step, link, event.value);
        return this.#decideAll(step, owners);
      }
      case "resolved":
        state.learnAddress(event.host, event.ip);
        for (const { address, link } of state.instances())
          if (address.host.toLowerCase() === event.host.toLowerCase()) link.lastConnectAttemptAtMs = 0;
        return;
      case "saved":
        state.isSaved = true;
        for (const master of state.masters.values()) this.#decide(step, master);
        return;
      case "saveFailed":
        this.#saveFailedAtMs = nowMs;
        for (const master of state.masters.values()) withdraw(step, master);
        return step.log(
          "warning",
          `WARNING: Sentinel was not able to save the new configuration on disk!!!: ${fromUnicode(event.reason)}`,
        );
      case "scriptStarted":
        return state.scripts.started(event.job, event.pid);
      case "scriptEnded": {
        const { job: id, ending } = event;
        const failed = state.scripts.ended(id, ending, nowMs, state.timings.scriptRetryDelay);
        if (failed !== undefined)
          step.emitEvent("warning", "-script-error", `${failed.command[0]} ${ending.signal} ${ending.code}`);
        return;
      }
      default:
        event satisfies never;
    }
  }

  #tick(step: StepContext): void {
    const { state, nowMs } = step;
    this.#checkClock(step);
    if (!state.isSaved && nowMs - this.#saveFailedAtMs >= SAVE_RETRY_MS) step.save();
    for (const instance of state.instances()) {
      reconnect(step, instance);
      sendPeriodically(step, instance);
    }
    if (state.tiltSinceMs !== undefined) {
      if (nowMs - state.tiltSinceMs < state.timings.tiltPeriod) return;
      state.tiltSinceMs = undefined;
      step.emitEvent("warning", "-tilt", "#tilt mode exited");
    }
    for (const instance of state.instances()) checkDown(step, instance);
    for (const master of state.masters.values()) this.#decide(step, master);
  }

  /**
   * Enters TILT mode if a tick is late or the clock went backwards. After a clock jump or a process stall,
   * healthy instances would appear to have timed out.
   */
  #checkClock(step: StepContext): void {
    const { state, nowMs } = step;
    const sinceMs = nowMs - this.#lastTickMs;
    this.#lastTickMs = nowMs;
    if (sinceMs >= 0 && sinceMs <= state.timings.tiltTrigger) return;
    state.tiltSinceMs = nowMs;
    state.tiltCount++;
    step.emitEvent("warning", "+tilt", "#tilt mode entered");
  }

  #onClosed(step: StepContext, channel: ChannelId): void {
    const link = step.state.channels.get(channel);
    if (link === undefined) return;
    if (link.commands !== channel) return closeHelloConnection(step, link, true);
    closeCommandConnection(step, link, true);
    // No PING can be sent without a connection, so treat the disconnection as an unanswered PING.
    if (link.pingPendingSinceMs === 0) link.pingPendingSinceMs = step.nowMs;
  }

  #decideAll(step: StepContext, owners: ReadonlySet<Instance>): void {
    const masters = new Set([...owners].map((owner) => (owner.kind === "master" ? owner : owner.master)));
    for (const master of masters) this.#decide(step, master);
  }

  /** Updates a master's ODOWN state, starts or advances its failover, and queries the other sentinels. */
  #decide(step: StepContext, master: Master): void {
    if (step.state.tiltSinceMs !== undefined || step.state.masters.get(master.name) !== master) return;
    checkObjectivelyDown(step, master);
    startWhenDue(step, master);
    advanceFailover(step, master);
    askPeers(step, master);
  }

  #runScripts(step: StepContext): void {
    const { nowMs, state } = step;
    for (const { id, command } of state.scripts.startDueJobs(nowMs))
      step.addEffect({ type: "runScript", job: id, command });
    for (const { id, command, running } of state.scripts.takeTimedOutJobs(
      nowMs,
      state.timings.scriptMaxRuntime,
    )) {
      step.emitEvent("warning", "-script-timeout", `${command[0]} ${running?.pid ?? 0}`);
      step.addEffect({ type: "killScript", job: id });
    }
  }
}
