// Defines how `slotmesh cluster --sentinels` starts and checks its nodes: masters and replicas with cluster
// mode disabled, and sentinels that monitor them. Implements the `Formation` interface (see formation.ts).
import { type ReplicationGroup, reportedMasters, untilSentinelsReady } from "../../admin/sentinel-queries.ts";
import { bytesOf } from "../../base/byte-text.ts";
import type { CommandLink } from "../../client/command-link.ts";
import type { Target } from "../../client/resp-client.ts";
import { directoryOf, exists, makeDirectory, readByteText, replaceFile } from "../../io/disk.ts";
import { StartError } from "../../io/serving/start-error.ts";
import { readEditedFile } from "../../io/files/edited-file.ts";
import { makeNodeConfiguration, makeNodeDirectories } from "../../local-cluster/node-directories.ts";
import { NOT_PROMOTED, untilMayRestart } from "../../local-cluster/restart-policy.ts";
import {
  majorityOf,
  masterName,
  savedMasters,
  sentinelFile,
  setMaster,
  withServerLogins,
} from "../../local-cluster/sentinel-files.ts";
import type { ClusterPlan } from "./cluster-plan.ts";
import type { Formation, Member, MemberFactory, Ready, ReadyNode } from "./formation.ts";

/** The sentinels' `down-after-milliseconds`. */
const DOWN_AFTER_MS = 1000;
/** Timeout for the sentinels to complete a failover, including failed attempts. */
const FAILOVER_TIMEOUT_MS = 30_000;

const isIn = ({ master, replicas }: ReplicationGroup, port: number): boolean =>
  master === port || replicas.includes(port);

export class SentinelFormation implements Formation {
  /** The path of each server's configuration file, by port. */
  readonly #configurations = new Map<number, string>();

  constructor(private readonly plan: ClusterPlan) {}

  get #names(): readonly string[] {
    return Array.from({ length: this.plan.masters }, (_, i) => masterName(i));
  }

  get ports(): Formation["ports"] {
    return [...this.plan.ports, ...this.plan.sentinelPorts].map((port) => ({ port, what: `port ${port}` }));
  }

  /**
   * Creates the files of all servers and sentinels. The sentinels' files record failovers from earlier runs,
   * so each server's `replicaof` is derived from those files.
   */
  prepare(dir: string, factory: MemberFactory): readonly Member[] {
    const { ports, sentinelPorts, file, host, masters } = this.plan;
    const dirs = makeNodeDirectories(dir, ports.length);
    const sentinelFiles = sentinelPorts.map((_, i) => `${dir}/sentinel-${i + 1}/sentinel.conf`);
    const existing = sentinelFiles.filter(exists).map(readByteText);
    const saved = savedMasters(existing);
    const servers = ports.map((port, i) => {
      const own = dirs[i]!;
      const configuration = makeNodeConfiguration(own, file);
      this.#configurations.set(port, configuration);
      const master = saved.get(masterName(i % masters)) ?? ports[i % masters]!;
      setMaster(configuration, master === port ? undefined : `${host} ${master}`);
      return factory.server(port, own, configuration);
    });
    const monitored = this.#names.map((name, i) => ({
      name,
      host,
      port: ports[i]!,
      login: servers[i]!.login(),
    }));
    const sentinels = sentinelFiles.map((path, i) => {
      makeDirectory(directoryOf(path));
      const text = exists(path)
        ? readEditedFile(path)
        : sentinelFile(monitored, sentinelPorts.length, DOWN_AFTER_MS);
      const { login } = monitored[0]!;
      replaceFile(path, bytesOf(withServerLogins(text, servers[0]!.users(), login)));
      return factory.sentinel(sentinelPorts[i]!, directoryOf(path), path, login);
    });
    return [...servers, ...sentinels];
  }

  async untilReady(links: readonly CommandLink[], timeoutMs: number): Promise<Ready> {
    const { replicas, ports } = this.plan;
    const names = this.#names;
    const groups = await untilSentinelsReady(links.slice(ports.length), names, replicas, timeoutMs);
    const rows = ports.map((port): ReadyNode => {
      const [name, found] = [...groups].find(([, group]) => isIn(group, port)) ?? [];
      if (found === undefined) throw new StartError(`no sentinel knows the server on port ${port}`);
      const { master } = found;
      return master === port
        ? { port, role: "master", serves: `${name}`, jsonFields: { name } }
        : {
            port,
            role: "replica",
            serves: `${name}, replica of ${master}`,
            jsonFields: { name, replicaOf: master },
          };
    });
    const sentinels = this.plan.sentinelPorts.map((port): ReadyNode => ({
      port,
      role: "sentinel",
      serves: `monitors ${names.join(", ")}`,
      jsonFields: { watches: names },
    }));
    return {
      headline: "masters and replicas monitored by sentinels:",
      rows: [...rows, ...sentinels],
      summary: `a failover starts when ${majorityOf(this.plan.sentinelPorts.length)} sentinels agree that a master is down`,
      next: `-p ${this.plan.sentinelPorts[0]} sentinel get-master-addr-by-name ${masterName(0)}`,
    };
  }

  async untilHealthy(links: readonly CommandLink[], timeoutMs: number): Promise<void> {
    await untilSentinelsReady(
      links.slice(this.plan.ports.length),
      this.#names,
      this.plan.replicas,
      timeoutMs,
    );
  }

  /** Once another server is the master, configures the stopped server as its replica. */
  async untilReplaced(port: number, others: () => readonly Target[]): Promise<string | undefined> {
    const configuration = this.#configurations.get(port);
    if (configuration === undefined || this.plan.replicas === 0) return undefined; // a sentinel, or no replica to promote
    const isReplaced = async (): Promise<boolean> => {
      const sentinels = others().filter((target) => this.plan.sentinelPorts.includes(target.port));
      if (sentinels.length === 0) return true; // the supervisor is stopping, or no sentinel is running
      const masters = await reportedMasters(sentinels, this.#names, (group) => isIn(group, port));
      if (masters.length !== 1 || masters[0] === port) return false;
      setMaster(configuration, `${this.plan.host} ${masters[0]}`);
      return true;
    };
    const mayRestart = await untilMayRestart(isReplaced, FAILOVER_TIMEOUT_MS);
    return mayRestart ? undefined : `${NOT_PROMOTED}: send SENTINEL FAILOVER to a sentinel`;
  }
}
