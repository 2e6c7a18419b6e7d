// This node's catalog of database 0 as a part of the cluster's definitions: what peers read from it and write to it.
import { monotonicMs } from "../../../io/clock.ts";
import { digest } from "../../../io/hash.ts";
import type { Catalog, CatalogEntry, Catalogs } from "../../../search/catalog.ts";
import { revisionNumberOf, supersedes } from "../../../catalog/catalog.ts";
import { unavailable } from "../../../catalog/messages.ts";
import type { Request, Response } from "../../../search/cluster/messages.ts";
import { adoptEntries, pruneTombstones, summaryOf, tombstoneOf } from "../../../catalog/reconciliation.ts";
import type { Conditions } from "../../base/conditions.ts";
import { type Gates, NEEDS_DISK, NEEDS_WRITABLE, NEEDS_WRITES_UNPAUSED } from "../../base/gates.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import type { ExecutionFrame } from "../../writes/frame.ts";
import type { Pauses } from "../../writes/pauses.ts";
import type { IndexMaintenance } from "../maintenance.ts";

/** A change that too few replicas can acknowledge would make the master refuse its reads too. */
const WRITE_GATES = NEEDS_WRITES_UNPAUSED | NEEDS_WRITABLE | NEEDS_DISK;

/**
 * A master applies SKIPINITIALSCAN only if the definition arrives this soon after the preparation of its FT.CREATE.
 * That command waits longer (RETRY_WINDOW_MS) for a missing master, so no key that is written after its reply is skipped.
 */
const SKIP_WINDOW_MS = 3000;

const READ_ONLY = unavailable("does not accept writes");

interface SharedCatalogParts {
  readonly catalogs: Catalogs;
  readonly cluster: Cluster;
  readonly conditions: Conditions;
  readonly frame: ExecutionFrame;
  readonly gates: Gates;
  readonly maintenance: IndexMaintenance;
  readonly pauses: Pauses;
  readonly scripting: { readonly busy: unknown };
}

export class SharedCatalog {
  readonly catalog: Catalog;
  #digest: string | undefined;
  /** The end of SKIP_WINDOW_MS for each name that is being created, on the monotonic clock. */
  readonly #skipsUntilMs = new Map<string, number>();

  constructor(private readonly parts: SharedCatalogParts) {
    const { catalogs, cluster, frame } = parts;
    this.catalog = catalogs.of(0);
    this.catalog.onChange(() => (this.#digest = undefined));
    // The node must not bring the definitions of one cluster into another.
    cluster.wasReset.on(() => frame.run(() => catalogs.replace(new Map(), "local")));
  }

  /** Equal on nodes with the same definitions. */
  get digest(): string {
    return (this.#digest ??= digest("sha1", summaryOf(this.catalog.entries())));
  }

  /** True on a master that may log a change now. */
  get isWritable(): boolean {
    const { gates, pauses, scripting } = this.parts;
    return pauses.allowsLocalDeletions && (gates.closed & WRITE_GATES) === 0 && scripting.busy === undefined;
  }

  /** Stores the entries that are newer than this node's. Returns false if the catalog is not writable. */
  adopt(entries: readonly CatalogEntry[], keepsDefinitions = false): boolean {
    if (!this.isWritable) return false;
    this.parts.frame.run(() => {
      adoptEntries(this.catalog, entries, keepsDefinitions);
      pruneTombstones(this.catalog);
      for (const [name, untilMs] of this.#skipsUntilMs) {
        const { definition, version } = this.catalog.get(name) ?? {};
        const isLate = monotonicMs() > untilMs;
        if (isLate || definition !== undefined) this.#skipsUntilMs.delete(name);
        if (!isLate && definition?.skipsInitialScan === true && revisionNumberOf(version!) === 0)
          this.parts.maintenance.skipScan(name);
      }
    });
    return true;
  }

  handle(request: Exclude<Request, { type: "query" | "cursor" }>): Response {
    switch (request.type) {
      case "read":
      case "prepare":
      case "prepareSkip":
        if (request.type === "prepareSkip") this.#expectSkip(request.name);
        return {
          type: "entries",
          entries: this.catalog.entriesAbout([request.name, ...(request.others ?? [])]),
        };
      case "write":
        return this.adopt(request.entries) ? this.#entriesOf(request.entries) : READ_ONLY;
      case "create":
        return this.#create(request.entries);
      case "replace":
        return this.#isOutdated(request.entries) || this.adopt(request.entries)
          ? this.#entriesOf(request.entries.slice(-1))
          : READ_ONLY;
      case "compare":
        return request.digest === this.digest
          ? { type: "equal" }
          : { type: "entries", entries: this.catalog.entries() };
      default:
        return request satisfies never;
    }
  }

  /** @param entries the new definition, after the entries that its coordinator has found */
  #create(entries: readonly CatalogEntry[]): Response {
    const created = entries.slice(-1);
    if (!this.adopt(entries.slice(0, -1), true)) return READ_ONLY;
    const aliased = created.flatMap(({ name }) => this.catalog.indexesWithAlias(name));
    if (aliased.length > 0) return { type: "entries", entries: aliased };
    return this.adopt(created, true) ? this.#entriesOf(created) : READ_ONLY;
  }

  #expectSkip(name: string): void {
    const atMs = monotonicMs();
    for (const [each, untilMs] of this.#skipsUntilMs) if (untilMs < atMs) this.#skipsUntilMs.delete(each);
    if (this.catalog.resolve(name) === undefined) this.#skipsUntilMs.set(name, atMs + SKIP_WINDOW_MS);
  }

  /** True if this node has a newer version of a base, or another index with an alias that a revision adds. */
  #isOutdated(entries: readonly CatalogEntry[]): boolean {
    const bases = new Map(entries.toReversed().map((entry) => [entry.name, entry]));
    const added = entries.flatMap(({ name, definition }) => {
      const before = new Set(bases.get(name)!.definition?.aliases);
      return definition?.aliases.filter((alias) => !before.has(alias)) ?? [];
    });
    const known = [
      ...[...bases.keys()].flatMap((name) => this.catalog.get(name) ?? []),
      ...this.catalog.entriesAbout(added),
    ];
    return known.some((entry) => supersedes(entry, bases.get(entry.name)));
  }

  /**
   * A flush of a master with slots drops the definitions in the whole cluster. The tombstones keep the versions, so a
   * flush never drops an index that was created afterwards. Replicas and the AOF receive them as records.
   */
  beforeFlush(): void {
    const { cluster, conditions } = this.parts;
    const { myself, nodes } = cluster.state;
    if (!cluster.isMaster || myself.slotCount === 0 || nodes.size === 1 || conditions.isLoading) return;
    for (const entry of this.catalog.entries()) this.catalog.put(tombstoneOf(entry), "local");
  }

  #entriesOf(named: readonly { readonly name: string }[]): Response {
    return { type: "entries", entries: named.flatMap(({ name }) => this.catalog.get(name) ?? []) };
  }
}
