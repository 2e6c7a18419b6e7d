// What the scenario requires of a workload, and what it provides.
import type { Scope } from "../cleanup.ts";
import type { ConnectOptions } from "../client.ts";
import type { HostGroup } from "../hosts/host-group.ts";
import type { Random } from "../random.ts";
import type { Period } from "./period.ts";
import type { Address, RoutedClient } from "./routed-client.ts";

/** The pinned database that workloads use and that a fault moves. */
export const PINNED_DATABASE = 1;

/** What a workload needs if it also runs without hosts (portable.ts). */
export interface PortableContext {
  /** Closes when the scenario ends, before the hosts stop. */
  readonly scope: Scope;
  readonly random: Random;
  /** One node or proxy of each host. */
  readonly entries: readonly Address[];
  readonly database: number;
  /** The login of the workload's own user. */
  readonly access: ConnectOptions;
  /** The checker's connection to `database`, as the administrator. */
  readonly admin: RoutedClient;
}

/** Has the nodes as its entries, and database 0. */
export interface WorkloadContext extends PortableContext {
  readonly group: HostGroup;
}

/** What such a workload knows of a period. */
export type Interval = Pick<
  Period,
  "index" | "isVictim" | "hasUnplannedFailure" | "readSteadiness" | "readSlotSteadiness"
>;

export interface Workload<P = Period> {
  /** What the workload has done and checked so far, by description. */
  readonly counts: Readonly<Record<string, number>>;
  /** Takes over the records of an earlier run of the same kind, whose data the server must have. */
  adopt?(earlier: Workload<P>): void;
  /** Prepares a period. No step runs meanwhile. */
  begin(period: P): Promise<void>;
  /** Performs one operation, and returns true if it succeeded. Rejects if a reply is wrong. */
  step(): Promise<boolean>;
  /**
   * Accounts for every operation, and drops old records and keys. No step runs meanwhile, and all hosts are
   * running. Rejects if anything is lost, repeated or invented.
   */
  verify(period: P): Promise<void>;
  /** Called before a backup starts. Returns the check of the server into which that backup was restored. */
  expectInBackup?(): (restored: RoutedClient) => Promise<void>;
}

export interface WorkloadKind<Context = WorkloadContext, P = Period> {
  /** Also the name of the workload's ACL user. */
  readonly name: string;
  /** The ACL rules of that user: no more than the workload needs. */
  readonly rules: string;
  /** The least `counts` of a run. They prove that the checks had something to check. */
  readonly minimums: Readonly<Record<string, number>>;
  start(context: Context): Promise<Workload<P>>;
}

export type PortableKind = WorkloadKind<PortableContext, Interval>;

/** Runs a workload in the pinned database, through the hosts' proxies. */
export const onPinnedDatabase = (kind: PortableKind): WorkloadKind => ({
  ...kind,
  start({ group, ...context }) {
    const entries = context.entries.map(({ host }) => ({ host, port: group.proxyPort }));
    const admin = context.admin.inDatabase(PINNED_DATABASE);
    context.scope.defer(() => admin.close());
    return kind.start({ ...context, entries, database: PINNED_DATABASE, admin });
  },
});
