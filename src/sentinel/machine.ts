// The sentinel state machine: it receives events and returns effects. It contains all monitoring, election
// and failover logic, and has no access to sockets, clocks, disks or processes.
//
// How the server drives it:
// - Build the state from the configuration file (configuration.ts) and call `start` once. Then call `step`
//   with a `tick` every 50 ms, and with other events as they occur. `nowMs` is Unix time in milliseconds.
// - Execute the returned effects in order.
// - Run commands from operators and other sentinels through `runRequest`, and execute the effects before
//   replying.
//
// A gap of seconds between ticks enters TILT mode, which suspends failure detection and failovers for a
// while.
import type { Random } from "../cluster/options.ts";
import { fromUnicode } from "../resp/byte-text.ts";
import { checkDown, checkObjectivelyDown } from "./availability.ts";
import { dropCommands, dropHellos, reconnect, sendPeriodically } from "./connections.ts";
import { askPeers } from "./election.ts";
import type { SentinelEffect, SentinelEvent } from "./events.ts";
import { advanceFailover, startWhenDue, withdraw } from "./failover.ts";
import type { Instance, Master } from "./instance.ts";
import type { ChannelId } from "./link.ts";
import { hearMessage, hearReply } from "./replies.ts";
import type { SentinelState } from "./state.ts";
import { Turn } from "./turn.ts";

/** Delay before retrying a failed save of the configuration file. */
const SAVE_AGAIN_MS = 1000;

export class SentinelMachine {
  readonly #turn: Turn;
  #lastTickMs: number;
  #saveFailedAtMs = 0;

  constructor(
    readonly state: SentinelState,
    random: Random,
    nowMs: number,
  ) {
    this.#turn = new Turn(state, random);
    this.#lastTickMs = nowMs;
  }

  /** Starts monitoring. Must be called before any other method. */
  start(nowMs: number): readonly SentinelEffect[] {
    return this.#run(nowMs, (turn) => {
      turn.save(); // check that the file is writable: a sentinel must be able to persist its votes
      for (const master of turn.state.masters.values())
        turn.tell("warning", "+monitor", master, ` quorum ${master.settings.quorum}`);
    }).effects;
  }

  step(event: SentinelEvent, nowMs: number): readonly SentinelEffect[] {
    return this.#run(nowMs, (turn) => this.#handle(turn, event)).effects;
  }

  /** Runs a client's request as one step. Returns the request's result and the effects to execute. */
  ask<Answer>(
    decide: (turn: Turn) => Answer,
    nowMs: number,
  ): { readonly answer: Answer; readonly effects: readonly SentinelEffect[] } {
    return this.#run(nowMs, decide);
  }

  #run<Answer>(nowMs: number, work: (turn: Turn) => Answer): { answer: Answer; effects: SentinelEffect[] } {
    const turn = this.#turn;
    turn.nowMs = nowMs;
    turn.effects = [];
    turn.mustSave = false;
    const answer = work(turn);
    this.#runScripts(turn);
    const { effects } = turn;
    return { answer, effects: turn.mustSave ? [{ type: "persist" }, ...effects] : effects };
  }

  #handle(turn: Turn, event: SentinelEvent): void {
    const { state, nowMs } = turn;
    switch (event.type) {
      case "tick":
        return this.#tick(turn);
      case "connected": {
        const link = state.channels.get(event.channel);
        if (link?.commands === event.channel) link.localIp = event.localIp;
        return;
      }
      case "closed":
        return this.#lose(turn, event.channel);
      case "replied": {
        const link = state.channels.get(event.channel);
        if (link === undefined) return; // the connection was closed before this reply arrived
        const { owners } = link;
        if (link.commands === event.channel) hearReply(turn, link, event.value);
        else hearMessage(turn, link, event.value);
        return this.#decideAll(turn, owners);
      }
      case "resolved":
        state.learnAddress(event.host, event.ip);
        for (const { address, link } of state.instances())
          if (address.host.toLowerCase() === event.host.toLowerCase()) link.triedAtMs = 0;
        return;
      case "saved":
        state.isSaved = true;
        for (const master of state.masters.values()) this.#decide(turn, master);
        return;
      case "saveFailed":
        this.#saveFailedAtMs = nowMs;
        for (const master of state.masters.values()) withdraw(turn, master);
        return turn.log(
          "warning",
          `WARNING: Sentinel was not able to save the new configuration on disk!!!: ${fromUnicode(event.reason)}`,
        );
      case "scriptStarted":
        return state.scripts.started(event.job, event.pid);
      case "scriptEnded": {
        const { job: id, ending } = event;
        const failed = state.scripts.ended(id, ending, nowMs, state.timings.scriptRetryDelay);
        if (failed !== undefined)
          turn.announce("warning", "-script-error", `${failed.command[0]} ${ending.signal} ${ending.code}`);
        return;
      }
      default:
        event satisfies never;
    }
  }

  #tick(turn: Turn): void {
    const { state, nowMs } = turn;
    this.#checkClock(turn);
    if (!state.isSaved && nowMs - this.#saveFailedAtMs >= SAVE_AGAIN_MS) turn.save();
    for (const instance of state.instances()) {
      reconnect(turn, instance);
      sendPeriodically(turn, instance);
    }
    if (state.tiltSinceMs !== undefined) {
      if (nowMs - state.tiltSinceMs < state.timings.tiltPeriod) return;
      state.tiltSinceMs = undefined;
      turn.announce("warning", "-tilt", "#tilt mode exited");
    }
    for (const instance of state.instances()) checkDown(turn, instance);
    for (const master of state.masters.values()) this.#decide(turn, master);
  }

  /**
   * Enters TILT mode if a tick is late or the clock went backwards. After a clock jump or a process stall,
   * healthy instances would appear to have timed out.
   */
  #checkClock(turn: Turn): void {
    const { state, nowMs } = turn;
    const sinceMs = nowMs - this.#lastTickMs;
    this.#lastTickMs = nowMs;
    if (sinceMs >= 0 && sinceMs <= state.timings.tiltTrigger) return;
    state.tiltSinceMs = nowMs;
    turn.announce("warning", "+tilt", "#tilt mode entered");
  }

  #lose(turn: Turn, channel: ChannelId): void {
    const link = turn.state.channels.get(channel);
    if (link === undefined) return;
    if (link.commands !== channel) return dropHellos(turn, link, true);
    dropCommands(turn, link, true);
    // No PING can be sent without a connection, so treat the disconnection as an unanswered PING.
    if (link.waitsSinceMs === 0) link.waitsSinceMs = turn.nowMs;
  }

  #decideAll(turn: Turn, owners: ReadonlySet<Instance>): void {
    const masters = new Set([...owners].map((owner) => (owner.kind === "master" ? owner : owner.master)));
    for (const master of masters) this.#decide(turn, master);
  }

  /** Updates a master's ODOWN state, starts or advances its failover, and queries the other sentinels. */
  #decide(turn: Turn, master: Master): void {
    if (turn.state.tiltSinceMs !== undefined || turn.state.masters.get(master.name) !== master) return;
    checkObjectivelyDown(turn, master);
    startWhenDue(turn, master);
    advanceFailover(turn, master);
    askPeers(turn, master);
  }

  #runScripts(turn: Turn): void {
    const { nowMs, state } = turn;
    for (const { id, command } of state.scripts.begin(nowMs))
      turn.do({ type: "runScript", job: id, command });
    for (const { id, command, running } of state.scripts.overrun(nowMs, state.timings.scriptMaxRuntime)) {
      turn.announce("warning", "-script-timeout", `${command[0]} ${running?.pid ?? 0}`);
      turn.do({ type: "killScript", job: id });
    }
  }
}
