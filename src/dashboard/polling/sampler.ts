// Takes snapshots of a deployment. Keeps one probe for each member, and follows changes of membership.
import { addressText } from "../../client/address.ts";
import type { CommandLink } from "../../client/command-link.ts";
import type { Target } from "../../client/resp-client.ts";
import { clusterSource } from "./cluster-source.ts";
import type { Snapshot } from "./model.ts";
import { NO_ANSWER, Probe, type ProbeResult } from "./probe.ts";
import { finishesWithin } from "./running-time.ts";
import { sentinelSource } from "./sentinel-source.ts";
import { snapshotOf } from "./snapshot.ts";
import type { MonitorTarget, LocatedMember, NodeAddress, Report, Source, Topology } from "./source.ts";
import { StandaloneSource } from "./standalone-source.ts";
import { TrustedAddresses, UNTRUSTED } from "./trusted-addresses.ts";

/** A snapshot waits this long for the slowest node. A later answer appears in the next snapshot. */
const ANSWER_WAIT_MS = 300;
/** The first answer also needs a connection, and possibly a TLS handshake. */
const FIRST_ANSWER_WAIT_MS = 2000;
/** A standalone replica lists its master, which lists the other replicas, which may have replicas too. */
const DISCOVERY_ROUNDS = 3;

const NO_TOPOLOGY: Topology = { members: [], migrations: [], isServing: false };

/** Contains credentials, so it must never be sent to a browser. */
export interface NodeAccess {
  /** The settings for a new connection. */
  readonly target: Target;
  /** The monitor's own connection, for short requests. */
  readonly link: CommandLink | undefined;
}

export class Sampler {
  kind: Snapshot["kind"];
  #source: Source<Report>;
  /** Probes by address. */
  readonly #probes = new Map<string, Probe>();
  readonly #trusted: TrustedAddresses;
  #topology = NO_TOPOLOGY;

  constructor(private readonly deployment: MonitorTarget) {
    const { kind, seeds } = deployment;
    this.kind = kind;
    this.#trusted = new TrustedAddresses(deployment);
    this.#source = {
      cluster: clusterSource,
      sentinel: sentinelSource,
      standalone: new StandaloneSource(seeds),
    }[kind];
  }

  /** @param ids the members to poll. Default: all. The other members keep their latest results. */
  async sample(ids?: ReadonlySet<string>): Promise<Snapshot> {
    const chosen = this.#topology.members.filter(({ id }) => ids?.has(id) ?? true);
    const addresses = chosen.map(({ address }) => address).filter(this.#mayConnect);
    const isStarting = this.#probes.size === 0;
    await this.#poll(isStarting ? [...this.deployment.seeds, ...addresses] : addresses);
    if (this.#reports.some(({ hasJoinedCluster }) => hasJoinedCluster)) return await this.#sampleAsCluster();
    for (let round = 0; round < DISCOVERY_ROUNDS; round++) {
      await this.#verifyReplicas();
      const discovered = this.#addresses.filter((address) => !this.#probes.has(addressText(address)));
      if (discovered.length > 0) await this.#poll(discovered);
    }
    this.#retain(this.#addresses);
    return snapshotOf(this.kind, this.#topology, (member) => this.#resultOf(member));
  }

  /** Returns undefined if the node is no longer a member. */
  accessTo(id: string): NodeAccess | undefined {
    const { address } = this.#topology.members.find((member) => member.id === id) ?? {};
    if (address === undefined) return undefined;
    const { link, result } = this.#probes.get(addressText(address)) ?? {};
    const isOtherNode = result?.kind === "reachable" && result.report.id !== id;
    // Port 0 makes requests fail, as for a node that the cluster has flagged `noaddr`.
    if (isOtherNode || !this.#mayConnect(address))
      return { link: undefined, target: this.deployment.targetOf({ ...address, port: 0 }) };
    // The link may use the node's hostname. Its credentials may be outdated.
    return {
      link,
      target: this.deployment.targetOf({ ...address, host: link?.target.host ?? address.host }),
    };
  }

  /** Closes all connections. The next sample opens new ones. */
  disconnect(): void {
    this.#retain([]);
  }

  get #addresses(): NodeAddress[] {
    return this.#topology.members.map(({ address }) => address).filter(this.#mayConnect);
  }

  /** The nodes of a cluster have proved themselves on the bus. */
  readonly #mayConnect = (address: NodeAddress): boolean =>
    this.kind === "cluster" || this.#trusted.has(address);

  async #verifyReplicas(): Promise<void> {
    if (this.kind === "cluster") return;
    const linkTo = (address: NodeAddress): CommandLink | undefined => {
      const probe = this.#probes.get(addressText(address));
      return probe?.result.kind === "reachable" ? probe.link : undefined;
    };
    await finishesWithin(ANSWER_WAIT_MS, this.#trusted.update(this.#topology.members, linkTo));
  }

  get #reports(): Report[] {
    return [...this.#probes.values()].flatMap(({ result }) =>
      result.kind === "reachable" ? result.report : [],
    );
  }

  #sampleAsCluster(): Promise<Snapshot> {
    this.disconnect();
    this.kind = "cluster";
    this.#source = clusterSource;
    this.#topology = NO_TOPOLOGY;
    return this.sample();
  }

  async #poll(addresses: readonly NodeAddress[]): Promise<void> {
    const known = this.#probes.size;
    const polls = addresses.map((address) => this.#probeAt(address).poll());
    const waitMs = this.#probes.size > known ? FIRST_ANSWER_WAIT_MS : ANSWER_WAIT_MS;
    await finishesWithin(waitMs, Promise.all(polls));
    this.#topology = this.#source.merge(this.#reports, this.#topology) ?? {
      ...this.#topology,
      migrations: [],
    };
  }

  #probeAt(address: NodeAddress): Probe {
    const key = addressText(address);
    if (!this.#probes.has(key))
      this.#probes.set(key, new Probe(address, this.#source, this.deployment.targetOf));
    return this.#probes.get(key)!;
  }

  #retain(addresses: readonly NodeAddress[]): void {
    const keys = new Set(addresses.map(addressText));
    for (const [key, probe] of this.#probes) {
      if (keys.has(key)) continue;
      probe.close();
      this.#probes.delete(key);
    }
  }

  #resultOf({ id, address }: LocatedMember): ProbeResult {
    if (!this.#mayConnect(address)) return UNTRUSTED;
    const result = this.#probes.get(addressText(address))?.result ?? NO_ANSWER;
    if (result.kind !== "reachable" || result.report.id === id) return result;
    return { kind: "unreachable", reason: "another node answers at its address" };
  }
}
