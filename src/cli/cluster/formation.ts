// The interface between the supervisor (the `slotmesh cluster` process) and the topology that it runs, called
// a formation. A formation is either a cluster, or masters and replicas with sentinels. The supervisor
// manages the node processes, which are called members. The formation decides each member's arguments, when
// the members are ready, and when a stopped member may restart.
import type { Users } from "../../acl/users.ts";
import type { Login } from "../../admin/users/login.ts";
import type { CommandLink } from "../../client/command-link.ts";
import type { Target } from "../../client/resp-client.ts";
import type { RequiredPort } from "./ports.ts";

export interface Member {
  readonly port: number;
  /** Directory for the node's files and log. */
  readonly dir: string;
  /** Returns the command-line arguments for a start, after the program name. Throws a DiskError. */
  args(): readonly string[];
  /** Returns the supervisor's current credentials. */
  login(): Login;
  /** Returns the settings for a new connection. */
  target(): Target;
}

export interface ServerMember extends Member {
  /** Returns the users that the configuration defines. */
  users(): Users;
}

/** Creates members. `file` is the member's own configuration file. */
export interface MemberFactory {
  server(port: number, dir: string, file: string): ServerMember;
  sentinel(port: number, dir: string, file: string, login: Login): Member;
}

export interface ReadyNode {
  readonly port: number;
  /** `-` if the node has been removed from the cluster. */
  readonly role: "master" | "replica" | "sentinel" | "-";
  readonly serves: string;
  /** Additional fields for the `--json` output. */
  readonly jsonFields: Readonly<Record<string, unknown>>;
}

export interface Ready {
  /** The line printed above the table. */
  readonly headline: string;
  readonly rows: readonly ReadyNode[];
  /** The overall state, printed below the table. */
  readonly summary: string;
  /** Arguments of the suggested redis-cli command. */
  readonly next: string;
}

export interface Formation {
  readonly ports: readonly RequiredPort[];
  /**
   * Creates missing directories and files. Returns the processes to start. Throws a StartError or DiskError.
   */
  prepare(dir: string, factory: MemberFactory): readonly Member[];
  /**
   * Waits until the nodes are ready after startup. On timeout, rejects with an Error that describes the unmet
   * condition.
   * @param links one connection per member, in the order of `prepare`
   */
  untilReady(links: readonly CommandLink[], timeoutMs: number): Promise<Ready>;
  /**
   * Waits until the nodes are healthy again after injected faults. The arguments and the rejection on timeout
   * are the same as for `untilReady`.
   */
  untilHealthy(links: readonly CommandLink[], timeoutMs: number): Promise<void>;
  /**
   * Waits until a member that has exited can safely be restarted. If the member was a master with replicas,
   * one of the replicas must be promoted first. Otherwise the master would restart with old data or none, and
   * its replicas would resync from it. A cluster needs no wait, because its restarted masters check this themselves.
   * @param others returns the addresses of the members that are still running
   * @returns undefined if the member may be restarted, or otherwise the reason why it must not be
   */
  untilReplaced?(port: number, others: () => readonly Target[]): Promise<string | undefined>;
}
