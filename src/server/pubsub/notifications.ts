// Keyspace notifications: what happens to keys, published to whoever subscribed to the key's channel or the event's.
// notify-keyspace-events says which; the engine tells only the kinds that are wanted.
import { EVENT_EXPIRED, EVENT_KEYMISS, EVENT_NEW } from "../../../assembly/abi.ts";
import { EVENT_CLASSES, EVENT_NAMES } from "../../engine/events.ts";
import type { EngineEvent, Memory } from "../../engine/memory.ts";
import { bytesOf } from "../../resp/byte-text.ts";
import { joinBytes } from "../../resp/copies.ts";
import type { Config } from "../../config/config.ts";
import type { NodePubSub } from "./pubsub.ts";
import type { PushPosition, Pushes } from "./pushes.ts";

/** The bits of an event that are its class. */
const CLASS_MASK = 0xff00;

/** Told by the engine the moment a key is looked for or made; a command tells the rest when it has made its change. */
const LOOKUP_EVENTS: ReadonlySet<number> = new Set([EVENT_EXPIRED, EVENT_KEYMISS, EVENT_NEW]);

export class Notifications {
  /** The classes wanted, and `K` or `E` or both for the kinds of channels; empty = none. */
  #classes = "";
  /** The same as CLASS_ constants. */
  readonly #wanted = new Set<number>();
  /** Where notifications stand for the client whose request runs: where its command made the change. */
  position: PushPosition = "here";
  /** A transaction runs: its own client is told in the order of its changes, behind the replies to all of it. */
  isInTransaction = false;
  /** A script runs: its own client is told before its reply. */
  isBeforeReply = false;

  constructor(
    private readonly memory: Memory,
    private readonly pubsub: NodePubSub,
    private readonly pushes: Pushes,
    config: Config,
  ) {
    config.watch("notify-keyspace-events", (classes) => this.#setClasses(classes));
  }

  notify({ kind, database, key, replyOffset }: EngineEvent): void {
    const event = EVENT_NAMES.get(kind);
    if (event === undefined || !this.#wanted.has(kind & CLASS_MASK)) return;
    const position = this.#positionOf(kind, replyOffset);
    const name = bytesOf(event);
    if (this.#classes.includes("K")) {
      const head = bytesOf(`__keyspace@${database}__:`);
      this.pubsub.publish("channel", joinBytes([head, key]), name, position);
    }
    if (this.#classes.includes("E")) {
      const channel = bytesOf(`__keyevent@${database}__:${event}`);
      this.pubsub.publish("channel", channel, key, position);
    }
  }

  #positionOf(kind: number, answeredBytes: number | undefined): PushPosition {
    if (this.isInTransaction) return "after";
    if (this.isBeforeReply) return "before";
    if (answeredBytes === undefined || !LOOKUP_EVENTS.has(kind)) return this.position;
    return this.pushes.positionAt(answeredBytes);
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
