// Copies the cluster's users and settings from a master that has newer ones.
//
// Every heartbeat announces the sender's version, so a node learns that it is behind together with the cluster's
// topology, and a cluster without such state has no traffic. A node reads only from masters with slots: a majority of
// them has every change, and a node that has merely joined the bus can neither supply users nor obtain `masterauth`.
import type { Comparison, Failure } from "../../catalog/messages.ts";
import type { NodeId } from "../../cluster/bus/message.ts";
import { treatsAsRemoved } from "../../cluster/gossip/attributes.ts";
import { type ClusterNode, hasFailed, isSuspectedOrFailed } from "../../cluster/node.ts";
import { type Config, isSecretDirective } from "../../config/config.ts";
import { REQUIREPASS } from "../../config/shared/entries.ts";
import { comparisonWords, parseComparison, type SharedResponse } from "../../config/shared/messages.ts";
import { steadyMs } from "../../io/clock.ts";
import type { Log } from "../../io/serving/log.ts";
import type { Cluster } from "../cluster/cluster.ts";
import type { NodeTls } from "../connections/tls.ts";
import { AntiEntropy } from "../peers/anti-entropy.ts";
import type { Protocol } from "../peers/peer-connection.ts";
import { Peers } from "../peers/peers.ts";
import type { NodeSettings } from "./settings.ts";

/** The limit of concurrent requests. All masters announce a change, but the reply of one is enough. */
const MAX_COMPARISONS = 2;

const PROTOCOL: Protocol<Comparison, SharedResponse> = {
  wordsOf: ({ to, request }) => comparisonWords(to, request.digest),
  parse: parseComparison,
  unsupported: { type: "refused", text: "does not support REPLCONF SETTINGS" },
  denied: (reason): Failure => ({
    type: "refused",
    text: `denies access to this node (${reason}): set masteruser and masterauth as on the other nodes`,
  }),
};

interface SyncParts {
  readonly cluster: Cluster;
  readonly config: Config;
  readonly log: Log;
  readonly settings: NodeSettings;
  readonly tls: NodeTls;
}

const sumOf = ({ settingsVersion = "" }: ClusterNode): number => Number.parseFloat(settingsVersion) || 0;

/** A change of the nodes' secrets must lock a removed node out. The entry of `requirepass` is only a hash. */
function withoutSecrets(response: SharedResponse): SharedResponse {
  if (response.type !== "entries") return response;
  const entries = response.entries.filter(({ name }) => name === REQUIREPASS || !isSecretDirective(name));
  return { ...response, entries };
}

export class SettingsSync {
  /** True if the masters have refused this node because it has no login or no permission, not a wrong password. */
  lacksAccess = false;
  readonly #peers: Peers<Comparison, SharedResponse>;
  readonly #antiEntropy: AntiEntropy<readonly string[]>;
  /** The version that each master announced when this node last asked, and whether it has answered. */
  readonly #asked = new Map<NodeId, { readonly version: string; isAnswered: boolean }>();
  readonly #startedAtMs = steadyMs();

  constructor(private readonly parts: SyncParts) {
    const { cluster, config, log, settings, tls } = parts;
    const handle = (): never => {
      throw new Error("a node compared its settings with its own");
    };
    this.#peers = new Peers({ config, handle, protocol: PROTOCOL, state: cluster.state, tls });
    this.#antiEntropy = new AntiEntropy<readonly string[]>({
      subject: "users and settings",
      log,
      shared: {
        get digest() {
          return settings.digest;
        },
        adopt: (entries) => {
          settings.adopt(entries);
          return true;
        },
      },
      peers: {
        ask: (peer, request, timeoutMs, done) => {
          const asked = { version: peer.settingsVersion!, isAnswered: false };
          const isRemoved = treatsAsRemoved(peer);
          this.#asked.set(peer.id, asked);
          this.#peers.ask(peer, request, timeoutMs, (response) => {
            asked.isAnswered = !("text" in response);
            this.lacksAccess = response.type === "refused" && !/WRONGPASS/.test(response.text);
            done(isRemoved && !("text" in response) ? withoutSecrets(response) : response);
          });
        },
      },
      adopted: (_peer, _theirs, done) => done({ type: "equal" }),
    });
    this.announce();
  }

  get #version(): string | undefined {
    const { digest, versionSum } = this.parts.settings;
    return versionSum === 0 ? undefined : `${versionSum}:${digest.slice(0, 16)}`;
  }

  get #owners(): ClusterNode[] {
    return this.parts.cluster.state.nodes.all.filter(({ slotCount }) => slotCount > 0);
  }

  /** The reachable masters whose entries this node may lack, the newest first. */
  get #sources(): ClusterNode[] {
    const { myself } = this.parts.cluster.state;
    const own = this.#version;
    const isSource = (node: ClusterNode): boolean => {
      const { settingsVersion: version = own } = node;
      if (version === own || node === myself || isSuspectedOrFailed(node)) return false;
      const asked = this.#asked.get(node.id);
      return asked?.version !== version || !asked?.isAnswered;
    };
    return this.#owners.filter(isSource).toSorted((a, b) => sumOf(b) - sumOf(a));
  }

  /** True if a master is known to have a newer entry. */
  get isBehind(): boolean {
    const [newest] = this.#sources;
    return newest !== undefined && sumOf(newest) > this.parts.settings.versionSum;
  }

  /** How many of the masters with slots have announced their version since this node started. */
  get announcements(): "all" | "half" | "few" {
    const { myself } = this.parts.cluster.state;
    const owners = this.#owners;
    const silent = owners.filter((node) => node !== myself && node.pongReceivedAtMs < this.#startedAtMs);
    if (2 * silent.length > owners.length) return "few";
    return silent.every(hasFailed) ? "all" : "half";
  }

  /** Puts this node's version into its heartbeats. */
  announce(): void {
    this.parts.cluster.announceSettings(this.#version);
  }

  /** Asks all masters again, after the node has forgotten its entries. */
  restart(): void {
    this.#asked.clear();
    this.#antiEntropy.restart();
  }

  /** Requests the entries of the masters that announce another version. */
  compare(): void {
    const antiEntropy = this.#antiEntropy;
    const sources = this.#sources;
    const running = sources.filter((node) => antiEntropy.phaseOf(node) === "comparing").length;
    const due = sources.filter((node) => antiEntropy.isDue(node));
    for (const node of due.slice(0, Math.max(0, MAX_COMPARISONS - running))) antiEntropy.compare(node, 0);
    this.#peers.sweep(true);
  }

  stop(): void {
    this.#peers.stop();
  }
}
