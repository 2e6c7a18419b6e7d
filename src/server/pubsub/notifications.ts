// Publishes keyspace notifications. The engine reports only the event classes that `notify-keyspace-events`
// enables.
import { EVENT_EXPIRED, EVENT_KEYMISS, EVENT_NEW } from "../../../assembly/abi.ts";
import { EVENT_CLASSES, EVENT_NAMES } from "../../engine/events.ts";
import type { EngineEvent, Memory } from "../../engine/memory.ts";
import { bytesOf } from "../../resp/byte-text.ts";
import { joinBytes } from "../../resp/copies.ts";
import type { Config } from "../../config/config.ts";
import type { Conditions } from "../base/conditions.ts";
import type { NodePubSub } from "./pubsub.ts";
import type { PushPosition, Pushes } from "./pushes.ts";
import { Emitter } from "../base/emitter.ts";

const CLASS_MASK = 0xff00;

/**
 * The engine reports these when a key is looked up or created. A command reports the others after its change.
 */
const LOOKUP_EVENTS: ReadonlySet<number> = new Set([EVENT_EXPIRED, EVENT_KEYMISS, EVENT_NEW]);

export class Notifications {
  /** The value of `notify-keyspace-events`; empty if it has neither `K` nor `E`. */
  #classes = "";
  /** The enabled classes as CLASS_ constants. */
  readonly #wanted = new Set<number>();
  /** Position of notifications relative to the reply, for the client that caused them. */
  position: PushPosition = "here";
  /** During EXEC, the caller's notifications follow the whole reply, in the order of the changes. */
  isInTransaction = false;
  /** During a script, the caller's notifications precede the reply. */
  isBeforeReply = false;
  readonly published = new Emitter<[database: number, channel: Uint8Array, payload: Uint8Array]>();

  constructor(
    private readonly memory: Memory,
    private readonly pubsub: NodePubSub,
    private readonly pushes: Pushes,
    private readonly conditions: Conditions,
    config: Config,
  ) {
    config.watch("notify-keyspace-events", (classes) => this.#setClasses(classes));
    config.watch(
      "compat-version",
      (version) => (pubsub.ownMessagePosition = version === "8" ? "after" : undefined),
    );
  }

  /** Returns true if an event is enabled and any client is subscribed to anything. */
  mayPublish(kind: number): boolean {
    return this.#wanted.has(kind & CLASS_MASK) && this.pubsub.channelCount + this.pubsub.patternCount > 0;
  }

  notify({ kind, database, key, replyOffset }: EngineEvent): void {
    const event = EVENT_NAMES.get(kind);
    if (event === undefined || !this.#wanted.has(kind & CLASS_MASK)) return;
    if (this.conditions.isLoading) return; // the writes in an AOF were notified when they first ran
    const position = this.#positionOf(kind, replyOffset);
    const name = bytesOf(event);
    if (this.#classes.includes("K")) {
      const channel = joinBytes([bytesOf(`__keyspace@${database}__:`), key]);
      this.pubsub.publish("channel", channel, name, position);
      this.published.emit(database, channel, name);
    }
    if (this.#classes.includes("E")) {
      const channel = bytesOf(`__keyevent@${database}__:${event}`);
      this.pubsub.publish("channel", channel, key, position);
      this.published.emit(database, channel, key);
    }
  }

  #positionOf(kind: number, replyOffset: number | undefined): PushPosition {
    if (this.isInTransaction) return "after";
    if (this.isBeforeReply) return "before";
    if (replyOffset === undefined || !LOOKUP_EVENTS.has(kind)) return this.position;
    return this.pushes.positionAt(replyOffset);
  }

  #setClasses(classes: string): void {
    this.#classes = /[KE]/.test(classes) ? classes : "";
    this.#wanted.clear();
    for (const [letter, eventClass] of Object.entries(EVENT_CLASSES)) {
      const isWanted = this.#classes.includes(letter);
      if (isWanted) this.#wanted.add(eventClass);
      this.memory.enableEvents(eventClass, isWanted);
    }
  }
}
