// Names the replicas that receive module types without having announced them. Only slotmesh announces
// them, so a Redis or Valkey replica is in doubt whether or not it has the modules. The checks read the engine's
// counters at each sync and on a timer, so that writes cost nothing more.
import type { Rdb } from "../../engine/rdb.ts";
import { steadyMs } from "../../io/clock.ts";
import type { Log } from "../../io/serving/log.ts";
import { type ModuleType, MODULE_TYPES, typesText } from "../../rdb/module-types.ts";
import { TYPES_IN_USE_FIELD, UNCONFIRMED_REPLICAS_FIELD } from "../../replication/rdb-support.ts";
import type { Field } from "../../resp/info-fields.ts";
import { addressOf, MAX_ADDRESSES, type ReplicaLink } from "./replica-link.ts";

/** A replica whose full syncs fail is disconnected for up to a minute at a time. */
const REMEMBERED_MS = 300_000;

export interface ReplicaTypesParts {
  readonly log: Log;
  readonly rdb: Pick<Rdb, "kindCounts">;
}

interface Unconfirmed {
  /** The types that the log has named. */
  readonly logged: Set<ModuleType>;
  seenAtMs: number;
}

export class ReplicaTypes {
  /** By address, because a replica that fails its full sync reconnects. */
  readonly #unconfirmed = new Map<string, Unconfirmed>();

  constructor(private readonly parts: ReplicaTypesParts) {}

  get inUse(): readonly ModuleType[] {
    return MODULE_TYPES.filter(({ name }) => this.parts.rdb.kindCounts(name).existing > 0);
  }

  /** Returns the types of the data that the replica has not announced. */
  inDoubt(link: ReplicaLink): readonly ModuleType[] {
    return isUnconfirmed(link) ? this.inUse : [];
  }

  mayLack(link: ReplicaLink): boolean {
    return this.inDoubt(link).length > 0;
  }

  /** Called when a sync starts, and periodically for an online replica. */
  check(link: ReplicaLink): void {
    const address = addressOf(link);
    if (link.isSlotmesh) this.#unconfirmed.delete(address);
    if (!isUnconfirmed(link)) return;
    const counts = MODULE_TYPES.map(({ name }) => this.parts.rdb.kindCounts(name));
    const earlier = link.createdValues;
    link.createdValues = counts.map(({ created }) => created);
    // A value that was deleted since the last check has reached the replica too.
    const sent = MODULE_TYPES.filter((_, i) => {
      const { existing, created } = counts[i]!;
      return existing > 0 || created !== (earlier?.[i] ?? created);
    });
    if (sent.length === 0) return;
    const replica = this.#remember(address);
    if (replica === undefined) return;
    for (const type of sent) {
      if (!replica.logged.has(type)) this.parts.log.warn(warningOf(link, type));
      replica.logged.add(type);
    }
  }

  /** The fields of INFO replication, from which `slotmesh doctor` learns what to ask the replicas. */
  fields(): readonly Field[] {
    const { inUse } = this;
    if (inUse.length === 0) return [];
    this.#forgetAbsent();
    return [
      [TYPES_IN_USE_FIELD, inUse.map(({ name }) => name).join(" ")],
      [UNCONFIRMED_REPLICAS_FIELD, [...this.#unconfirmed.keys()].join(" ")],
    ];
  }

  /** Returns undefined if there are too many addresses. */
  #remember(address: string): Unconfirmed | undefined {
    if (!this.#unconfirmed.has(address)) {
      this.#forgetAbsent();
      if (this.#unconfirmed.size >= MAX_ADDRESSES) return undefined;
      this.#unconfirmed.set(address, { logged: new Set(), seenAtMs: 0 });
    }
    const replica = this.#unconfirmed.get(address)!;
    replica.seenAtMs = steadyMs();
    return replica;
  }

  #forgetAbsent(): void {
    for (const [address, { seenAtMs }] of this.#unconfirmed)
      if (steadyMs() - seenAtMs > REMEMBERED_MS) this.#unconfirmed.delete(address);
  }
}

/** A client that only downloads an RDB does not load it. */
const isUnconfirmed = (link: ReplicaLink): boolean => !link.isSlotmesh && !link.rdbOnly && !link.withoutKeys;

function warningOf(link: ReplicaLink, type: ModuleType): string {
  const [replica, values] = [`Replica ${addressOf(link)}`, typesText([type])];
  return `${replica} may be unable to store ${values}. Without ${type.module}, it skips their commands and fails a full sync. Run slotmesh doctor before you promote it`;
}
