// Keeps writes away from replicas that would skip them. Redis and Valkey skip a command that they do not know,
// together with its transaction, and stay electable. Whichever comes second is refused: the write, or the replica.
//
// A replica has a feature if its handshake shows that, or if the data of its full sync needs the feature: otherwise
// it could not load that data.
import {
  RDB_VERSION_FIELD_EXPIRY,
  RDB_VERSION_NEWEST,
  RDB_VERSION_PRODUCERS,
} from "../../../assembly/rdb/format.ts";
import type { ReplicaFeature } from "../../commands/row.ts";
import type { CommandTable } from "../../commands/table.ts";
import type { Config } from "../../config/config.ts";
import type { Args } from "../../engine/args.ts";
import type { Keys } from "../../engine/keys.ts";
import type { Rdb } from "../../engine/rdb.ts";
import { MODULE_TYPES, type ModuleType, typesText } from "../../rdb/module-types.ts";
import { VALKEY_FORMAT_RELEASE } from "../../replication/rdb-support.ts";
import { ReplyError } from "../../resp/errors.ts";
import { type Gates, NEEDS_CAPABLE_REPLICAS } from "../base/gates.ts";
import type { NodeFunctions } from "../execution/scripting/functions.ts";
import { isNode } from "./pinned-replicas.ts";
import { streamVersionOf } from "./replica-formats.ts";
import { addressOf, type ReplicaLink } from "./replica-link.ts";

interface ReplicaFeaturesParts {
  readonly args: Args;
  readonly config: Config;
  readonly functions: NodeFunctions;
  readonly gates: Gates;
  readonly keys: Keys;
  readonly rdb: Rdb;
  readonly table: CommandTable;
}

interface Feature {
  readonly text: string;
  isAnnounced(link: ReplicaLink): boolean;
  /** True if a full sync now needs the feature. Default: false. */
  isInData?(parts: ReplicaFeaturesParts): boolean;
  /** True if the stream may have contained the feature, although the data does not need it. Default: false. */
  wasPropagated?(parts: ReplicaFeaturesParts): boolean;
  /** True if this request of one of the feature's commands needs the feature. Default: true. */
  isInRequest?(args: Args): boolean;
}

const KEY_LOCKING = "allow-key-locking";

const hasFieldExpiry = (link: ReplicaLink): boolean =>
  streamVersionOf(link) >= RDB_VERSION_FIELD_EXPIRY || (link.valkeyRelease ?? 0) >= VALKEY_FORMAT_RELEASE;

/** The options of XADD end at the entry's ID: the first argument that is neither a word nor an option's value. */
function hasProducer(args: Args): boolean {
  for (let i = 2; i < args.count; i++) {
    if (args.is(i, "IDMP") || args.is(i, "IDMPAUTO")) return true;
    if (args.is(i, "MAXLEN") || args.is(i, "MINID") || args.is(i, "LIMIT"))
      i += i + 1 < args.count && (args.is(i + 1, "~") || args.is(i + 1, "=")) ? 2 : 1;
    else if (!/^[a-z]/i.test(args.latin1(i))) break;
  }
  return false;
}

const FEATURES: Readonly<Record<ReplicaFeature, Feature>> = {
  nack: {
    text: "XNACK",
    isAnnounced: (link) => streamVersionOf(link) >= RDB_VERSION_NEWEST,
    wasPropagated: ({ rdb }) => rdb.nackCount > 0,
  },
  producers: {
    text: "idempotent producers",
    isAnnounced: (link) => streamVersionOf(link) >= RDB_VERSION_PRODUCERS,
    wasPropagated: ({ rdb }) => rdb.idempotentWriteCount > 0,
    isInRequest: (args) => !args.is(0, "XADD") || hasProducer(args),
  },
  fieldExpiry: {
    text: "expiring hash fields",
    isAnnounced: hasFieldExpiry,
    isInData: ({ keys }) => keys.expiry.hasExpiringFields,
    isInRequest: (args) => !args.is(2, "FIELDS"), // HGETEX without an option only reads
  },
  hsetex: { text: "HSETEX", isAnnounced: hasFieldExpiry },
  keyLocking: {
    text: `functions with the flag ${KEY_LOCKING}`,
    isAnnounced: (link) => link.isSlotmesh,
    isInData: ({ functions }) =>
      [...functions.catalogue.libraries].some((library) =>
        library.functions.values().some(({ flags }) => flags.has(KEY_LOCKING)),
      ),
    isInRequest: (args) => args.latin1(args.count - 1).includes(KEY_LOCKING),
  },
};

const moduleFeature = (type: ModuleType): Feature => ({
  text: typesText([type]),
  isAnnounced: (link) => link.isSlotmesh,
  isInData: ({ rdb }) => rdb.kindCounts(type.name).existing > 0,
  wasPropagated: ({ rdb }) => rdb.kindCounts(type.name).created > 0,
});

const MODULE_FEATURES = MODULE_TYPES.map(moduleFeature);
const ALL_FEATURES = [...Object.values(FEATURES), ...MODULE_FEATURES];

export class ReplicaFeatures {
  /** The features that each replica may lack. Replicas that have all features are absent. */
  readonly #lacking = new Map<ReplicaLink, readonly Feature[]>();

  constructor(private readonly parts: ReplicaFeaturesParts) {}

  /** Returns the error reply if the replica is known to be unable to load the data. */
  refuseSync(link: ReplicaLink): string | undefined {
    const { keyLocking } = FEATURES;
    return this.#unannounced(link).includes(keyLocking) && keyLocking.isInData!(this.parts)
      ? `NOMASTERLINK Can't SYNC: only slotmesh loads ${keyLocking.text}. Remove the flag with FUNCTION LOAD REPLACE`
      : undefined;
  }

  /** True if the backlog may contain a write that the replica would skip. */
  needsFullSync(link: ReplicaLink): boolean {
    const { parts } = this;
    return (
      this.#isOn &&
      this.#unannounced(link).some((each) => each.isInData?.(parts) || each.wasPropagated?.(parts))
    );
  }

  onSyncStarted(link: ReplicaLink): void {
    const isInFullSync = (each: Feature): boolean =>
      link.phase !== "online" && each.isInData?.(this.parts) === true;
    const lacking = this.#unannounced(link).filter((each) => !isInFullSync(each));
    if (lacking.length > 0) this.#lacking.set(link, lacking);
    this.#updateGate();
  }

  onClosed(link: ReplicaLink): void {
    this.#lacking.delete(link);
    this.#updateGate();
  }

  /** Names new data that the replica may have skipped. Payloads, slot imports and a master's stream are not checked. */
  findSkipped(link: ReplicaLink): string | undefined {
    return this.#isOn
      ? this.#lacking.get(link)?.find((each) => each.isInData?.(this.parts))?.text
      : undefined;
  }

  /**
   * Returns true if the replica may have skipped a write since its sync. That takes data that arrives unchecked, or
   * `repl-check-commands no`. That directive is believed for Redis 8, which usually includes the modules.
   */
  mayHaveSkipped(link: ReplicaLink): boolean {
    if (link.isRedis8 && !this.#isOn) return false;
    return this.#lacking.get(link)?.some((each) => each.isInData?.(this.parts)) === true;
  }

  /** Returns the error for the current request if a replica may skip it. */
  refuseWrite(id: number): ReplyError | undefined {
    const { args, table } = this.parts;
    const { command, fullName } = table.rows[id]!;
    const feature =
      command.replicaFeature === undefined
        ? MODULE_FEATURES[MODULE_TYPES.findIndex(({ commandPrefix }) => fullName.startsWith(commandPrefix))]
        : FEATURES[command.replicaFeature];
    if (feature === undefined || !this.#isOn || feature.isInRequest?.(args) === false) return undefined;
    const link = this.#lacking.keys().find((each) => this.#lacking.get(each)!.includes(feature));
    return (
      link &&
      new ReplyError(
        `NOREPLICAS Replica ${addressOf(link)} may lack ${feature.text}, and would skip this write. Replace it with ` +
          "slotmesh, or set 'repl-check-commands no' if every replica has the command",
      )
    );
  }

  get #isOn(): boolean {
    return this.parts.config.flag("repl-check-commands");
  }

  #unannounced(link: ReplicaLink): readonly Feature[] {
    return isNode(link) ? ALL_FEATURES.filter((each) => !each.isAnnounced(link)) : [];
  }

  #updateGate(): void {
    this.parts.gates.set(NEEDS_CAPABLE_REPLICAS, this.#lacking.size > 0);
  }
}
