// Publishes keyspace notifications. The engine reports only the event classes that `notify-keyspace-events`
// enables, and none while no subscription can match a notification.
import { CLASS_FIELD, CLASS_HASH, EVENT_FIELD } from "../../../assembly/abi.ts";
import { bytesOf } from "../../base/byte-text.ts";
import { joinBytes } from "../../base/copies.ts";
import type { SubscriptionKind } from "../../commands/client.ts";
import type { Config } from "../../config/config.ts";
import { EVENT_CLASSES, EVENT_NAMES } from "../../engine/events.ts";
import type { EngineEvent, Memory } from "../../engine/memory.ts";
import type { Conditions } from "../base/conditions.ts";
import { Emitter } from "../base/emitter.ts";
import type { NodePubSub } from "./pubsub.ts";
import { SUBKEY, SUBKEY_CLASSES, subkeyMessages } from "./subkey-messages.ts";

const CLASS_MASK = 0xff00;

const KEYSPACE = "__keyspace@";
const KEYEVENT = "__keyevent@";
const WILDCARDS: ReadonlySet<string | undefined> = new Set("*?[\\");

/** Returns false if a subscription cannot match any channel with this prefix. */
function mayMatch(kind: SubscriptionKind, name: string, prefix: string): boolean {
  if (kind === "shard") return false;
  for (let i = 0; i < prefix.length; i++)
    if (name[i] !== prefix[i]) return kind === "pattern" && WILDCARDS.has(name[i]);
  return true;
}

/** The constant parts of an event's notifications in one database. */
interface EventTexts {
  readonly name: Uint8Array;
  readonly keyspacePrefix: Uint8Array;
  readonly keyeventChannel: Uint8Array;
}

export class Notifications {
  /** The value of `notify-keyspace-events`. */
  #classes = "";
  /** The numbers of subscribed channels and patterns that may match each kind of notification. */
  #keyspaceNames = 0;
  #keyeventNames = 0;
  #subkeyNames = 0;
  /** The fields that the next hash event concerns. */
  readonly #fields: Uint8Array[] = [];
  #isRecorded = false;
  #sendsKeyspace = false;
  #sendsKeyevent = false;
  readonly #texts = new Map<number, EventTexts>();
  /** The enabled classes as CLASS_ constants. */
  readonly #wanted = new Set<number>();
  readonly published = new Emitter<[database: number, channel: Uint8Array, payload: Uint8Array]>();

  constructor(
    private readonly memory: Memory,
    private readonly pubsub: NodePubSub,
    private readonly conditions: Conditions,
    config: Config,
  ) {
    config.watch("notify-keyspace-events", (classes) => {
      this.#classes = classes;
      this.#refresh();
    });
    pubsub.namesChanged.on((kind, name, change) => {
      const before = this.#keyspaceNames + this.#keyeventNames + this.#subkeyNames;
      if (mayMatch(kind, name, KEYSPACE)) this.#keyspaceNames += change;
      if (mayMatch(kind, name, KEYEVENT)) this.#keyeventNames += change;
      if (mayMatch(kind, name, SUBKEY)) this.#subkeyNames += change;
      if (this.#keyspaceNames + this.#keyeventNames + this.#subkeyNames !== before) this.#refresh();
    });
  }

  /** While set, `published` is emitted even for notifications without a subscriber. */
  setRecorded(isRecorded: boolean): void {
    this.#isRecorded = isRecorded;
    this.#refresh();
  }

  /** Returns true if an event is enabled and may have a recipient. */
  mayPublish(kind: number): boolean {
    return this.#wanted.has(kind & CLASS_MASK);
  }

  notify({ kind, database, key }: EngineEvent): void {
    if (kind === EVENT_FIELD) return void this.#fields.push(key);
    const hasFields = this.#fields.length > 0 && (kind & CLASS_MASK) === CLASS_HASH;
    const fields = hasFields ? this.#fields.splice(0) : undefined;
    if (!this.mayPublish(kind) || !EVENT_NAMES.has(kind)) return;
    if (this.conditions.isLoading) return; // the writes in an AOF were notified when they first ran
    const { name, keyspacePrefix, keyeventChannel } = this.#textsOf(kind, database);
    if (this.#sendsKeyspace) this.#publish(database, joinBytes([keyspacePrefix, key]), name);
    if (this.#sendsKeyevent) this.#publish(database, keyeventChannel, key);
    if (fields === undefined) return;
    const change = { database, event: EVENT_NAMES.get(kind)!, key, fields };
    for (const [channel, payload] of subkeyMessages(change, this.#classes))
      this.#publish(database, channel, payload);
  }

  #publish(database: number, channel: Uint8Array, payload: Uint8Array): void {
    this.pubsub.publish("channel", channel, payload);
    if (this.#isRecorded) this.published.emit(database, channel, payload);
  }

  #textsOf(kind: number, database: number): EventTexts {
    const id = (database << 16) | kind;
    let texts = this.#texts.get(id);
    if (texts !== undefined) return texts;
    const name = EVENT_NAMES.get(kind)!;
    texts = {
      name: bytesOf(name),
      keyspacePrefix: bytesOf(`${KEYSPACE}${database}__:`),
      keyeventChannel: bytesOf(`${KEYEVENT}${database}__:${name}`),
    };
    this.#texts.set(id, texts);
    return texts;
  }

  #refresh(): void {
    this.#sendsKeyspace = this.#classes.includes("K") && (this.#isRecorded || this.#keyspaceNames > 0);
    this.#sendsKeyevent = this.#classes.includes("E") && (this.#isRecorded || this.#keyeventNames > 0);
    const sendsSubkeys =
      this.#classes.includes("h") &&
      SUBKEY_CLASSES.test(this.#classes) &&
      (this.#isRecorded || this.#subkeyNames > 0);
    this.memory.enableEvents(CLASS_FIELD, sendsSubkeys);
    this.#wanted.clear();
    for (const [letter, eventClass] of Object.entries(EVENT_CLASSES)) {
      const isSent =
        this.#sendsKeyspace || this.#sendsKeyevent || (sendsSubkeys && eventClass === CLASS_HASH);
      const isWanted = isSent && this.#classes.includes(letter);
      if (isWanted) this.#wanted.add(eventClass);
      this.memory.enableEvents(eventClass, isWanted);
    }
  }
}
