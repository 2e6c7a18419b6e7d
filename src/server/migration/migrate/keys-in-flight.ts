// Keys that are on their way to another server: sent, and not yet gone here. Reads of them are served. A write would be
// lost with the key once the target has it, so a request that writes waits until it is known whether the key stays; the
// gate it waits at is closed while there are such keys.
import type { Keys } from "../../../engine/keys.ts";
import type { MovingKeys } from "../../../engine/moving-keys.ts";
import type { Bytes } from "../../../engine/scratch.ts";
import type { ClientConnection } from "../../connections/client.ts";
import { PostponedClients } from "../../connections/postponed-clients.ts";
import { NEEDS_KEYS_NOT_IN_FLIGHT, type Gates } from "../../base/gates.ts";

export class KeysInFlight {
  /** A script waits until no key is in flight. New MIGRATE requests wait too, so that they cannot starve it. */
  isDraining = false;
  /** Of each request that moves keys, whatever their database. */
  readonly #moving = new Set<MovingKeys>();
  /** Clients whose request waits for one of them. */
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

  /** They are gone, or stay. */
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

  /** The client's request is held until one of those that are in flight is not any more. */
  postpone(client: ClientConnection): void {
    this.#postponed.add(client);
  }
}
