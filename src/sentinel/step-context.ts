// The context of one step of the sentinel state machine. A step handles one event or request. The context
// contains the current time, the sentinel's state, and the effects (I/O for the server to perform) that the
// step has produced.
import type { LogLevel } from "../cluster/events.ts";
import type { Random } from "../cluster/options.ts";
import type { SentinelEffect } from "./events.ts";
import { type ChannelId, type Instance, masterOf } from "./instance.ts";
import type { SentinelState } from "./state.ts";

const WARNING_INTERVAL_MS = 60_000;

export class StepContext {
  nowMs = 0;
  effects: SentinelEffect[] = [];
  /** True if this step changed state that must be saved to the configuration file. */
  mustSave = false;
  #lastChannel: ChannelId = 0;

  constructor(
    readonly state: SentinelState,
    readonly random: Random,
  ) {}

  addEffect(effect: SentinelEffect): void {
    this.effects.push(effect);
  }

  /**
   * Requests a save of the configuration file before this step's other effects. `state.isSaved` is false
   * until the save succeeds.
   */
  save(): void {
    this.mustSave = true;
    this.state.isSaved = false;
  }

  log(level: LogLevel, text: string): void {
    this.addEffect({ type: "log", level, text });
  }

  /** Limits the warnings of one kind, because a client of a monitored server can cause them. */
  warnOccasionally(kind: string, text: string): void {
    if (this.nowMs - (this.state.warnedAtMs.get(kind) ?? -Infinity) < WARNING_INTERVAL_MS) return;
    this.state.warnedAtMs.set(kind, this.nowMs);
    this.log("warning", text);
  }

  nextChannel(): ChannelId {
    return ++this.#lastChannel;
  }

  /**
   * Emits a Sentinel event about an instance. The text is `<kind> <name> <ip> <port>`, then `@ <master name>
   * <ip> <port>` for a replica or sentinel, then `suffix`.
   */
  emitInstanceEvent(level: LogLevel, name: string, instance: Instance, suffix = ""): void {
    this.emitEvent(level, name, `${this.#identity(instance)}${suffix}`, instance);
  }

  /**
   * Emits a Sentinel event with the given text. A warning about an instance also queues the notification
   * script of the instance's master.
   */
  emitEvent(level: LogLevel, name: string, text: string, instance?: Instance): void {
    this.addEffect({ type: "event", level, name, text });
    if (level !== "warning" || instance === undefined) return;
    const { notificationScript } = masterOf(instance).settings;
    if (notificationScript !== "") this.state.scripts.add([notificationScript, name, text]);
  }

  #identity(instance: Instance): string {
    const { state } = this;
    const describe = ({ name, address }: Instance): string =>
      `${name} ${state.announcedHost(address)} ${address.port}`;
    if (instance.kind === "master") return `master ${describe(instance)}`;
    const kind = instance.kind === "replica" ? "slave" : "sentinel";
    return `${kind} ${describe(instance)} @ ${describe(instance.master)}`;
  }
}
