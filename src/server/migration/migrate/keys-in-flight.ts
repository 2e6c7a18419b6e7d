// Keys that MIGRATE has sent but not yet deleted. Reads are served. A write would be lost once the target has
// the key, so a gate postpones it until the outcome is known.
import type { Keys } from "../../../engine/keys.ts";
import type { MovingKeys } from "../../../engine/moving-keys.ts";
import type { Bytes } from "../../../engine/scratch.ts";
import type { ClientConnection } from "../../connections/client.ts";
import { PostponedClients } from "../../connections/postponed-clients.ts";
import { NEEDS_KEYS_NOT_IN_FLIGHT, type Gates } from "../../base/gates.ts";

export class KeysInFlight {
  /** A script waits until no key is in flight. New MIGRATEs wait too, so that they cannot starve it. */
  isDraining = false;
  /** One entry per MIGRATE, in any database. */
  readonly #moving = new Set<MovingKeys>();
  readonly #postponed = new PostponedClients();

  constructor(
    private readonly gates: Gates,
    private readonly keys: Keys,
  ) {}

  get isEmpty(): boolean {
    return this.#moving.size === 0;
  }

  add(keys: MovingKeys): void {
    this.#moving.add(keys);
    this.gates.set(NEEDS_KEYS_NOT_IN_FLIGHT, true);
  }

  remove(keys: MovingKeys): void {
    this.#moving.delete(keys);
    this.gates.set(NEEDS_KEYS_NOT_IN_FLIGHT, !this.isEmpty);
    if (this.isEmpty) this.isDraining = false;
    this.#postponed.retryAll();
  }

  has(key: Bytes): boolean {
    if (this.isEmpty) return false;
    const slice = this.keys.copyIn(key);
    for (const keys of this.#moving) if (keys.has(slice)) return true;
    return false;
  }

  /** Postpones the client's request until any MIGRATE finishes. */
  postpone(client: ClientConnection): void {
    this.#postponed.add(client);
  }
}
