// What the scenario requires of a workload, and what it provides.
import type { Scope } from "../cleanup.ts";
import type { ConnectOptions } from "../client.ts";
import type { HostGroup } from "../hosts/host-group.ts";
import type { Random } from "../random.ts";
import type { Period } from "./period.ts";
import type { Address, RoutedClient } from "./routed-client.ts";

/** The pinned database that workloads use and that a fault moves. */
export const PINNED_DATABASE = 1;

export interface WorkloadContext {
  /** Closes when the scenario ends, before the hosts stop. */
  readonly scope: Scope;
  readonly group: HostGroup;
  readonly random: Random;
  /** One node of each host. */
  readonly entries: readonly Address[];
  /** The login of the workload's own user. */
  readonly access: ConnectOptions;
  /** The checker's connection, as the administrator. */
  readonly admin: RoutedClient;
}

export interface Workload {
  /** What the workload has done and checked so far, by description. */
  readonly counts: Readonly<Record<string, number>>;
  /** Prepares a period. No step runs meanwhile. */
  begin(period: Period): Promise<void>;
  /** Performs one operation, and returns true if it succeeded. Rejects if a reply is wrong. */
  step(): Promise<boolean>;
  /**
   * Accounts for every operation, and drops old records and keys. No step runs meanwhile, and all hosts are
   * running. Rejects if anything is lost, repeated or invented.
   */
  verify(period: Period): Promise<void>;
  /** Called before a backup starts. Returns the check of the server into which that backup was restored. */
  expectInBackup?(): (restored: RoutedClient) => Promise<void>;
}

export interface WorkloadKind {
  /** Also the name of the workload's ACL user. */
  readonly name: string;
  /** The ACL rules of that user: no more than the workload needs. */
  readonly rules: string;
  /** The least `counts` of a run. They prove that the checks had something to check. */
  readonly minimums: Readonly<Record<string, number>>;
  start(context: WorkloadContext): Promise<Workload>;
}
