// Expires the keys that clients have written on a writable replica. The master does not know these keys, so
// it never propagates their deletion.
import { EXPIRED_ALIVE, EXPIRED_DELETED } from "../../../assembly/abi.ts";
import { bytesOf } from "../../base/byte-text.ts";
import type { Config } from "../../config/config.ts";
import type { Keys } from "../../engine/keys.ts";
import type { Memory } from "../../engine/memory.ts";
import type { NodeRole } from "../base/role.ts";
import type { Clients } from "../connections/clients.ts";
import type { KeyFeed, KeyListener } from "./key-feed.ts";

/** Keys checked per cron run, plus two for each new entry, so that writes cannot outpace the cleanup. */
const KEYS_PER_CYCLE = 256;

interface ReplicaExpiriesParts {
  readonly clients: Clients;
  readonly config: Config;
  readonly feed: KeyFeed;
  readonly keys: Keys;
  readonly memory: Memory;
  readonly role: NodeRole;
}

export class ReplicaExpiries implements KeyListener {
  isActive = false;
  /** Indexed by database and key. */
  readonly #changed = new Map<string, readonly [database: number, key: string]>();
  #sizeAfterCycle = 0;

  constructor(private readonly parts: ReplicaExpiriesParts) {
    parts.feed.add(this);
    parts.config.onChange("replica-read-only", () => this.#refresh());
    parts.role.changed.on(() => this.#refresh());
  }

  get hasWatchedKeys(): boolean {
    return this.isActive;
  }

  #refresh(): void {
    const { config, feed, role } = this.parts;
    const isOn = role.isReplica && !config.flag("replica-read-only");
    if (isOn === this.isActive) return;
    this.isActive = isOn;
    this.#changed.clear();
    feed.refresh();
  }

  changed(database: number, key: string, changedBy: number): void {
    if (this.parts.clients.get(changedBy)?.isMaster === false)
      this.#changed.set(`${database} ${key}`, [database, key]);
  }

  /** Deletes some expired keys, and forgets keys without an expiry. */
  expireCycle(): void {
    const { keys, memory } = this.parts;
    // A live key moves to the end of the map. The limit ensures that it is checked only once per cycle.
    const addedCount = Math.max(0, this.#changed.size - this.#sizeAfterCycle);
    let remaining = Math.min(KEYS_PER_CYCLE + 2 * addedCount, this.#changed.size);
    for (const [qualifiedKey, [database, name]] of this.#changed) {
      if (remaining-- === 0) break;
      this.#changed.delete(qualifiedKey);
      memory.database = database;
      const key = bytesOf(name);
      const atMs = memory.withExpired(EXPIRED_ALIVE, () => keys.expireAtMs(key));
      if (atMs === undefined || atMs === 0) continue;
      if (atMs < memory.nowMs) memory.withExpired(EXPIRED_DELETED, () => keys.has(key));
      // An expired key remains while MIGRATE has it in flight.
      if (keys.isStored(database, key)) this.#changed.set(qualifiedKey, [database, name]);
    }
    this.#sizeAfterCycle = this.#changed.size;
  }
}
