// What the library offers, in types alone: the package's declarations are this text as it stands, so it imports nothing.
// test/unit/embed/api.test.ts holds index.ts to it.
/// <reference lib="esnext.disposable" />

/** A directive's value: `yes` or `no` for a boolean, several words for an array. */
export type DirectiveValue = string | number | boolean | readonly (string | number)[];

/** Directives of redis.conf by name: `{ maxmemory: "1gb", "cluster-node-timeout": 2000 }`. */
export type Directives = Readonly<Record<string, DirectiveValue>>;

/**
 * Told when a defect of slotmesh has ended the node on that port: its clients and peers see what `kill -9` would show them,
 * nothing is saved, and this process goes on. The node's log has more.
 */
export type OnCrash = (error: Error, port: number) => void;

/** Why a node cannot start; its message is for the operator, in one line. */
export declare class StartError extends Error {
  /** Tells it from other errors where two copies of the package are loaded. */
  override readonly name = "StartError";
}

/** For `startServer`. */
export interface ServerOptions {
  /** Any free one, unless said. */
  readonly port?: number | undefined;
  /** Where its files are kept; a temporary directory, removed by `stop`, unless said. */
  readonly dir?: string | undefined;
  /** The log goes to `node.log` in the directory unless `logfile` says otherwise (`""` = standard output). */
  readonly config?: Directives | undefined;
  /** Milliseconds to wait for the server to accept a connection. Default: 30 000. */
  readonly timeoutMs?: number | undefined;
  /** Unless it is given, standard error says so. */
  readonly onCrash?: OnCrash | undefined;
}

/** Which requests of clients are meant. */
export interface RequestPattern {
  /** Its name, `"get"`; a subcommand's is `"client|list"`, and `"client"` stands for all of them. */
  readonly command: string;
  /** One of the keys is this one, or matches; any request of the command unless said. */
  readonly key?: string | RegExp | undefined;
  /** The next so many, at least one; unless said all, until the node ends or its cluster is `reset`. */
  readonly times?: number | undefined;
}

/** For `restart`. */
export interface RestartOptions {
  /**
   * Saves a snapshot before the node stops, so that it keeps its keys and functions without persistence. If the snapshot cannot be
   * saved, `restart` rejects and the node keeps running. It also rejects for a node that is not running and has no persistence.
   * Default: false.
   */
  readonly keepData?: boolean | undefined;
}

/** A node that can be broken on purpose: others see what they would see of a process of its own. */
export interface BreakableNode {
  /** The address that it is reached at. */
  readonly host: string;
  /** The port for clients. */
  readonly port: number;
  /** Absolute path of its directory, which contains `node.log`. */
  readonly dir: string;
  /** Ends it at once, as `kill -9`: what it has not written to its files is gone. Nothing happens when it does not run. */
  kill(): Promise<void>;
  /**
   * Ends it in order, as `SHUTDOWN`: replicas have what was written, and data is saved as `save` says. Rejects with an Error when it
   * could not be saved; it has ended all the same.
   */
  stop(): Promise<void>;
  /**
   * Starts the node again, with the same port, files and directives. A running node is stopped first. Resolves when the node serves
   * clients. Rejects with an Error if it cannot start, or if its cluster was stopped.
   *
   * In a temporary directory `save` and `appendonly` are off by default. The node then **loses its keys** unless `keepData` is set.
   * The replicas of a master resynchronize with it, so the whole shard becomes empty.
   */
  restart(options?: RestartOptions): Promise<void>;
  /**
   * Has it stand still, as a process after `SIGSTOP`: connections stay open and new ones are taken, but nothing is answered. Throws
   * an Error when it does not run.
   */
  pause(): void;
  /** Has it go on, as after `SIGCONT`: it finds what came meanwhile. Nothing happens when it does not stand still. */
  resume(): void;
  /**
   * Has it refuse requests that it would run, with an error whose code comes first: `"TRYAGAIN Multiple keys request during rehashing of
   * slot"`. What a script asks for is no request. Throws an Error when it does not run, or knows no such command.
   */
  failOn(requests: RequestPattern & { readonly error: string }): void;
  /** Has requests wait so many milliseconds before they run, while it goes on with those of other clients. Throws as `failOn`. */
  slowOn(requests: RequestPattern & { readonly ms: number }): void;
}

/** The time that all nodes of this process live by, whatever started them; the process itself goes on by its own. Fake timers do not affect it. */
export interface EmbeddedClock {
  /**
   * Puts it so many milliseconds forward: keys expire, waits run out, and nodes that are silent are found and replaced. Resolves when
   * that time has come: of each second but the last sixty nothing is noticed, as when a machine sleeps, and those take a second.
   * `reset` and `restart` do not set it back. It returns to real time when a start function is called while no node is running.
   */
  advance(ms: number): Promise<void>;
}

/** A node alone, in this process. */
export interface EmbeddedServer extends BreakableNode {
  /** Can be put forward. */
  readonly clock: EmbeddedClock;
  /** The port, for what works on servers and clusters alike. */
  readonly ports: [number];
  /** As that of every node; a temporary directory goes with it, so that `restart` begins with nothing. */
  stop(): Promise<void>;
  /** `stop`, for `await using server = await startServer()`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** Starts one server: a node alone that serves every key. Rejects with a StartError when it cannot. */
export declare function startServer(options?: ServerOptions): Promise<EmbeddedServer>;

/** For `startCluster`. */
export interface ClusterOptions {
  /** 3 unless said. */
  readonly masters?: number | undefined;
  /** Per master; 1 unless said. */
  readonly replicas?: number | undefined;
  /** Of the first node; the others' follow. Any free ones unless said. */
  readonly port?: number | undefined;
  /** Where the nodes' files are kept, for the next start as well; a temporary directory unless said. */
  readonly dir?: string | undefined;
  /** Directives for every node. */
  readonly config?: Directives | undefined;
  /** How long the nodes may take to agree, 30 s unless said. */
  readonly timeoutMs?: number | undefined;
  /** Told of each node that a defect of slotmesh has ended; the others go on without it. As a server's. */
  readonly onCrash?: OnCrash | undefined;
}

/** Slots from the first to the last, both included. */
export interface SlotRange {
  /** From 0. */
  readonly start: number;
  /** Up to 16383. */
  readonly end: number;
}

/** A node, as it sees itself at this moment. */
export interface ClusterMember extends BreakableNode {
  /** Its name in `CLUSTER NODES`. */
  readonly id: string;
  /** Changed by failovers. */
  readonly role: "master" | "replica";
  /** Port of a replica's master. */
  readonly masterPort: number | undefined;
  /** Of a master. */
  readonly slots: readonly SlotRange[];
}

/**
 * What a test can wait for.
 * - `"ok"`: every running node serves, reaches all others and agrees with them about the slots; replicas have what their masters
 *   had when the wait began.
 * - `"failed over"`: a replica has taken its master's place, and all who can be reached know. One that has done so before the
 *   wait began counts, unless it was waited for already.
 * - `"resharded"`: no slot is on its way from master to master, and all nodes know who has which.
 */
export type ClusterCondition = "ok" | "failed over" | "resharded";

/** What changes in a cluster, as its nodes tell it of themselves. */
export type ClusterEvent =
  /** A node has become a master, or the replica of another one. */
  | {
      readonly type: "role";
      readonly node: ClusterMember;
      readonly role: "master" | "replica";
      readonly masterPort: number | undefined;
    }
  /** Slots have another master, by a failover or because they were moved. */
  | {
      readonly type: "slots";
      readonly slots: readonly SlotRange[];
      readonly from: ClusterMember | undefined;
      readonly to: ClusterMember;
    }
  /** A node serves its clients, answers them with CLUSTERDOWN, or does not run. */
  | { readonly type: "state"; readonly node: ClusterMember; readonly state: "ok" | "fail" | "down" };

/** For `addNode`. */
export interface AddedNode {
  /** A master; the node is one without slots unless said. */
  readonly replicaOf?: ClusterMember | undefined;
}

/** For `reshard`. */
export interface SlotMove {
  /** All of one master's. */
  readonly slots: readonly SlotRange[];
  /** The master that gets them. */
  readonly to: ClusterMember;
}

/** Asked every few milliseconds until it gives true; while it throws, it counts as not met. */
export type ClusterPredicate = (cluster: EmbeddedCluster) => boolean | Promise<boolean>;

/** A cluster in this process. */
export interface EmbeddedCluster {
  /** Can be put forward. */
  readonly clock: EmbeddedClock;
  /** The address that its nodes are reached at. */
  readonly host: string;
  /** Of all nodes, those made masters first. */
  readonly ports: number[];
  /** In the order of `ports`. */
  readonly nodes: ClusterMember[];
  /**
   * The master that serves this key now; during a failover, the one with the highest configEpoch. Throws an Error when no running node
   * does.
   */
  ownerOf(key: string | Uint8Array): ClusterMember;
  /** A running replica of the key's master, if it has one. */
  replicaOf(key: string | Uint8Array): ClusterMember | undefined;
  /** Waits until that is so. Rejects with an Error that says what was still missing when the time was up: 30 s unless said. */
  until(what: ClusterCondition | ClusterPredicate, timeoutMs?: number): Promise<void>;
  /**
   * Has a replica take its master's place without losing a write, as CLUSTER FAILOVER does. Resolves when all know; the former master
   * is its replica then. Rejects with an Error when it cannot.
   */
  failover(replica: ClusterMember): Promise<void>;
  /** Writes so many keys: `key:0` with `value:0`, `key:1` with `value:1` … Their hashes spread them over all masters. Resolves with their names. */
  fill(count: number): Promise<readonly string[]>;
  /**
   * Returns the cluster to the state of a fresh start, for the next test. Deletes keys, functions and cached scripts, undoes
   * `CONFIG SET` and injected faults, and clears statistics. Blocking commands time out. Clients that subscribe, monitor, track keys or
   * are in a transaction are disconnected.
   *
   * Idle clients stay connected, unless all nodes have to restart: after a node stopped, a failover, a change of slots or members, a
   * script that is still running, or a change of a node's address, directory or initial password.
   */
  reset(): Promise<void>;
  /** Starts one more node. Resolves when all know it, and it has the others' functions, or as a replica all its master's data. */
  addNode(options?: AddedNode): Promise<ClusterMember>;
  /** Moves slots with their keys while clients go on. Resolves when all nodes know; rejects with an Error when they stay where they are. */
  reshard(move: SlotMove): Promise<void>;
  /**
   * Nodes of different groups do not reach each other until `heal`: connections stay open and silent, what they are to carry waits,
   * and new ones neither open nor are refused. Nodes in no group are a group together. Clients reach every node, unless `"clients"`
   * is in a group: then that one's alone. Another call replaces the partition.
   */
  partition(...groups: readonly (readonly (ClusterMember | "clients")[])[]): void;
  /** Ends partition, delays and drops: what is still on its way arrives now. */
  heal(): void;
  /** What one node sends to another arrives so many milliseconds later; 0 ends that. `cluster.nodes` stands for all. */
  delay(
    from: ClusterMember | readonly ClusterMember[],
    to: ClusterMember | readonly ClusterMember[],
    ms: number,
  ): void;
  /**
   * Loses this share of what nodes send each other, from 0 to less than 1. TCP sends again what was lost, so nothing is missing in
   * the end: it arrives 200 ms later, 600 ms when it is lost twice, and what was sent behind it by the same connection waits for it.
   */
  drop(rate: number): void;
  /** Changes from now on, until the cluster is stopped. What changes back within 5 ms may be missing. */
  events(): AsyncIterableIterator<ClusterEvent>;
  /** Saves the data of all nodes as `save` says and ends them for good; a temporary directory goes with them. */
  stop(): Promise<void>;
  /** `stop`, for `await using cluster = await startCluster()`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * Starts a cluster: slots shared out, every node agreeing, every replica in step with its master when it resolves.
 * Rejects with an Error that says what was missing, and leaves nothing behind.
 */
export declare function startCluster(options?: ClusterOptions): Promise<EmbeddedCluster>;

/** For `startSentinels`. */
export interface SentinelsOptions {
  /** 3 unless said. */
  readonly sentinels?: number | undefined;
  /** 1 unless said: `mymaster`. Further ones are `mymaster2`, `mymaster3` … */
  readonly masters?: number | undefined;
  /** Per master; 1 unless said. */
  readonly replicas?: number | undefined;
  /** Of the first master; those of the others, and of the replicas, follow. Any free ones unless said. */
  readonly port?: number | undefined;
  /** Directives for every master and replica. */
  readonly config?: Directives | undefined;
  /** A master that is silent for so long is replaced; 500 ms unless said. */
  readonly downAfterMs?: number | undefined;
  /** How long all may take to know each other, 30 s unless said. */
  readonly timeoutMs?: number | undefined;
  /** Told of each node that a defect of slotmesh has ended; the others go on without it. As a server's. */
  readonly onCrash?: OnCrash | undefined;
}

/** A master and its replicas, as they stood when all was ready: sentinels change who is which. */
export interface WatchedMaster extends BreakableNode {
  /** What sentinels call it. */
  readonly name: string;
  /** Its replicas. */
  readonly replicas: readonly BreakableNode[];
  /** In the order of `replicas`. */
  readonly replicaPorts: readonly number[];
}

/** Sentinels in this process, and what they watch. */
export interface EmbeddedSentinels {
  /** Can be put forward. */
  readonly clock: EmbeddedClock;
  /** What client libraries are given: `new Redis({ sentinels, name: "mymaster" })`. */
  readonly sentinels: BreakableNode[];
  /** With their replicas. */
  readonly masters: readonly WatchedMaster[];
  /** Ends all of them; their data goes with them. */
  stop(): Promise<void>;
  /** `stop`, for `await using sentinels = await startSentinels()`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * Starts masters with their replicas, which are no cluster, and sentinels that watch them and replace a master that fails.
 * When it resolves all sentinels know all. Rejects with an Error that says what was missing, and leaves nothing behind.
 */
export declare function startSentinels(options?: SentinelsOptions): Promise<EmbeddedSentinels>;
