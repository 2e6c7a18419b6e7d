// This node's catalog of database 0 as a part of the cluster's definitions: what peers read from it and write to it.
import { digest } from "../../../io/hash.ts";
import type { Catalog, CatalogEntry, Catalogs } from "../../../search/catalog.ts";
import { supersedes } from "../../../catalog/catalog.ts";
import { unavailable } from "../../../catalog/messages.ts";
import type { Request, Response } from "../../../search/cluster/messages.ts";
import { adoptEntries, pruneTombstones, summaryOf, tombstoneOf } from "../../../catalog/reconciliation.ts";
import type { Conditions } from "../../base/conditions.ts";
import { type Gates, NEEDS_DISK, NEEDS_WRITABLE, NEEDS_WRITES_UNPAUSED } from "../../base/gates.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import type { ExecutionFrame } from "../../writes/frame.ts";
import type { Pauses } from "../../writes/pauses.ts";

/** A change that too few replicas can acknowledge would make the master refuse its reads too. */
const WRITE_GATES = NEEDS_WRITES_UNPAUSED | NEEDS_WRITABLE | NEEDS_DISK;

const READ_ONLY = unavailable("does not accept writes");

interface SharedCatalogParts {
  readonly catalogs: Catalogs;
  readonly cluster: Cluster;
  readonly conditions: Conditions;
  readonly frame: ExecutionFrame;
  readonly gates: Gates;
  readonly pauses: Pauses;
  readonly scripting: { readonly busy: unknown };
}

export class SharedCatalog {
  readonly catalog: Catalog;
  #digest: string | undefined;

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
    });
    return true;
  }

  handle(request: Exclude<Request, { type: "query" | "cursor" }>): Response {
    switch (request.type) {
      case "read":
      case "prepare":
      case "prepareExtended":
        return this.#entriesOf([request]);
      case "write":
      case "create":
        return this.adopt(request.entries, request.type === "create")
          ? this.#entriesOf(request.entries)
          : READ_ONLY;
      case "replace": {
        const [base] = request.entries;
        const known = base && this.catalog.get(base.name);
        if (known !== undefined && supersedes(known, base)) return this.#entriesOf([known]);
        return this.adopt(request.entries) ? this.#entriesOf(request.entries.slice(-1)) : READ_ONLY;
      }
      case "compare":
        return request.digest === this.digest
          ? { type: "equal" }
          : { type: "entries", entries: this.catalog.entries() };
      default:
        return request satisfies never;
    }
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
