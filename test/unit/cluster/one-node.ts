// Test fixture: one cluster state machine without a network. The fixture collects the state machine's effects
// (send, connect, persist and so on), so that tests can check single decisions.
import type { ClusterEffect } from "../../../src/cluster/events.ts";
import { createMachine, type ClusterMachine } from "../../../src/cluster/machine.ts";
import { parseNodesConf } from "../../../src/cluster/nodes-conf.ts";
import { DEFAULT_OPTIONS, type ClusterOptions, type KeyspaceView } from "../../../src/cluster/options.ts";
import { parseRequest, type Answer, type ClusterRequest } from "../../../src/cluster/requests/request.ts";
import { type ClusterState, defaultShardId } from "../../../src/cluster/state.ts";
import type { ShardRecord } from "../../../src/cluster/state/in-sync.ts";
import { Random } from "../../support/random.ts";
import { checkAnswer, failOnReply } from "../../support/unexpected.ts";

export const START_MS = 1_700_000_000_000;
export const A = "a".repeat(40);
export const B = "b".repeat(40);
export const C = "c".repeat(40);
export const D = "d".repeat(40);

/** nodes.conf of A, the master of slots 0-5460. B and C are the other masters, and D is a replica of B. */
export const THREE_MASTERS = [
  `${A} 10.0.0.1:7001@17001 myself,master - 0 1 1 connected 0-5460`,
  `${B} 10.0.0.2:7002@17002,b.example master - 0 1 2 connected 5461-10922`,
  `${C} 10.0.0.3:7003@17003 master - 0 1 3 connected 10923-16383`,
  `${D} 10.0.0.4:7004@17004 slave ${B} 0 1 2 connected`,
  "vars currentEpoch 3 lastVoteEpoch 0",
  "",
].join("\n");

/** The same cluster's nodes.conf for D, the replica of B. */
export const AS_REPLICA = THREE_MASTERS.replace("myself,master", "master").replace(" slave", " myself,slave");

/** A record of B's shard. */
export const RECORD: ShardRecord = {
  shardId: defaultShardId(B),
  epoch: 2,
  version: 7,
  master: B,
  list: [
    { id: B, session: "1f" },
    { id: D, session: "0" },
  ],
  isBinding: true,
  floor: { epoch: 1, offset: 500 },
};

export class OneNode {
  readonly machine: ClusterMachine;
  /** Number of keys in each slot. */
  readonly keys = new Map<number, number>();
  nowMs = START_MS;
  wallOffsetMs = 0;
  effects: ClusterEffect[] = [];

  constructor(text = "", options: Partial<ClusterOptions> = {}, view: Partial<KeyspaceView> = {}) {
    const random = new Random(1);
    const keyspace = {
      countKeysInSlot: (slot: number) => this.keys.get(slot) ?? 0,
      isEmpty: () => this.keys.size === 0,
      ...view,
    };
    const all = { ...DEFAULT_OPTIONS, port: 7001, busPort: 17_001, ...options };
    this.machine = createMachine(
      parseNodesConf(text),
      () => random.unit(),
      all,
      keyspace,
      START_MS,
      () => this.wallOffsetMs,
    );
    this.effects.push(...this.machine.start(START_MS));
  }

  /** Forces cluster_state to ok or fail. */
  setClusterOk(ok: boolean): void {
    (this.machine.state as ClusterState).ok = ok;
  }

  get state(): ClusterMachine["state"] {
    return this.machine.state;
  }

  /**
   * Runs a CLUSTER subcommand that changes state. Returns the status reply, or the error prefixed with "-".
   */
  cluster(line: string): string {
    const [subcommand = "", ...args] = line.split(" ");
    const request = parseRequest(subcommand.toLowerCase(), args);
    if (request === undefined)
      throw new Error(`CLUSTER ${subcommand} is not a subcommand that changes state`);
    return formatAnswer("error" in request ? request : this.ask(request));
  }

  /** Like `cluster`, but throws if the reply is an error. */
  mustCluster(line: string): void {
    const reply = this.cluster(line);
    if (reply.startsWith("-")) failOnReply(reply, ["CLUSTER", line]);
  }

  ask(request: ClusterRequest): Answer {
    const { answer, effects } = this.machine.ask(request, this.nowMs);
    this.effects.push(...effects);
    return answer;
  }

  /** Like `ask`, but throws if the node refuses the request. */
  must(request: ClusterRequest): Answer {
    return checkAnswer(this.ask(request), request);
  }

  /** Advances time in ticks of 100 ms. */
  wait(forMs: number): void {
    for (const endMs = this.nowMs + forMs; this.nowMs < endMs;) {
      this.nowMs += 100;
      this.effects.push(...this.machine.step({ type: "tick" }, this.nowMs));
    }
  }

  /** Completes every pending connection attempt, and discards the other pending effects. */
  linkAll(): void {
    for (const effect of this.effects.splice(0)) {
      if (effect.type !== "connect") continue;
      const event = { type: "linked", link: effect.link, localIp: "10.0.0.1", remoteIp: effect.ip } as const;
      this.effects.push(...this.machine.step(event, this.nowMs));
    }
  }

  take<T extends ClusterEffect["type"]>(type: T): (ClusterEffect & { type: T })[] {
    const taken = this.effects.filter(
      (effect): effect is ClusterEffect & { type: T } => effect.type === type,
    );
    this.effects = this.effects.filter((effect) => effect.type !== type);
    return taken;
  }
}

function formatAnswer(answer: Answer): string {
  return "status" in answer ? answer.status : `-${answer.error}`;
}
