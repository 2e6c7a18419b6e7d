/// <reference lib="esnext.disposable" />
export type DirectiveValue = string | number | boolean | readonly (string | number)[];
export type Directives = Readonly<Record<string, DirectiveValue>>;
export type OnCrash = (error: Error, port: number) => void;
export declare class StartError extends Error {
  override readonly name = "StartError";
}
export type AclUsers = Readonly<Record<string, string>>;
export interface SecurityOptions {
  readonly users?: AclUsers | undefined;
  readonly tls?: boolean | undefined;
}
export interface TlsCredentials {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}
export interface TlsAccess {
  readonly tls?: TlsCredentials;
  readonly tlsFiles?: TlsCredentials;
}
export interface ServerOptions extends SecurityOptions {
  readonly port?: number | undefined;
  readonly dir?: string | undefined;
  readonly config?: Directives | undefined;
  readonly timeoutMs?: number | undefined;
  readonly onCrash?: OnCrash | undefined;
}
export interface RequestPattern {
  readonly command: string;
  readonly key?: string | RegExp | undefined;
  readonly times?: number | undefined;
}
export interface RestartOptions {
  readonly keepData?: boolean | undefined;
}
export type CommandArgument = string | number | bigint | Uint8Array;
export type CommandReply = string | number | bigint | Uint8Array | null | Error | CommandReply[];
export interface BreakableNode {
  readonly host: string;
  readonly port: number;
  readonly url: string;
  readonly dir: string;
  command(name: string, ...args: CommandArgument[]): Promise<CommandReply>;
  kill(): Promise<void>;
  stop(): Promise<void>;
  restart(options?: RestartOptions): Promise<void>;
  pause(): void;
  resume(): void;
  failOn(
    requests: RequestPattern & {
      readonly error: string;
    },
  ): void;
  slowOn(
    requests: RequestPattern & {
      readonly ms: number;
    },
  ): void;
}
export interface EmbeddedClock {
  advance(ms: number): Promise<void>;
  reset(): Promise<void>;
  now(): number;
}
export interface RestOptions {
  readonly username?: string | undefined;
  readonly password?: string | undefined;
  readonly readOnly?: boolean | undefined;
}
export interface RestEndpoint {
  readonly url: string;
  readonly token: string;
}
export interface Snapshot {
  readonly type: "snapshot";
}
export interface EmbeddedDeployment extends TlsAccess {
  readonly clock: EmbeddedClock;
  command(name: string, ...args: CommandArgument[]): Promise<CommandReply>;
  rest(options?: RestOptions): Promise<RestEndpoint>;
  dashboard(): Promise<string>;
  reset(options?: ResetOptions): Promise<void>;
  reset(): Promise<void>;
  snapshot(): Promise<Snapshot>;
  restore(snapshot: Snapshot): Promise<void>;
}
export interface EmbeddedServer extends BreakableNode, EmbeddedDeployment {
  readonly ports: [number];
  stop(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}
export declare function startServer(options?: ServerOptions): Promise<EmbeddedServer>;
export interface ClusterOptions extends SecurityOptions {
  readonly masters?: number | undefined;
  readonly replicas?: number | undefined;
  readonly port?: number | undefined;
  readonly dir?: string | undefined;
  readonly config?: Directives | undefined;
  readonly timeoutMs?: number | undefined;
  readonly onCrash?: OnCrash | undefined;
}
export interface SlotRange {
  readonly start: number;
  readonly end: number;
}
export interface ClusterMember extends BreakableNode {
  readonly id: string;
  readonly role: "master" | "replica";
  readonly masterPort: number | undefined;
  readonly slots: readonly SlotRange[];
}
export type ClusterCondition = "ok" | "failed over" | "resharded";
export type ClusterEvent =
  | {
      readonly type: "role";
      readonly node: ClusterMember;
      readonly role: "master" | "replica";
      readonly masterPort: number | undefined;
    }
  | {
      readonly type: "slots";
      readonly slots: readonly SlotRange[];
      readonly from: ClusterMember | undefined;
      readonly to: ClusterMember;
    }
  | {
      readonly type: "state";
      readonly node: ClusterMember;
      readonly state: "ok" | "fail" | "down";
    };
export interface ResetOptions {
  readonly keepSetup?: boolean | undefined;
}
export interface AddedNode {
  readonly replicaOf?: ClusterMember | undefined;
}
export interface SlotMove {
  readonly slots: readonly SlotRange[];
  readonly to: ClusterMember;
  readonly allowEviction?: boolean;
}
export type ClusterPredicate = (cluster: EmbeddedCluster) => boolean | Promise<boolean>;
export interface EmbeddedCluster extends EmbeddedDeployment {
  readonly host: string;
  readonly ports: number[];
  readonly urls: string[];
  readonly nodes: ClusterMember[];
  ownerOf(key: string | Uint8Array): ClusterMember;
  replicaOf(key: string | Uint8Array): ClusterMember | undefined;
  until(what: ClusterCondition | ClusterPredicate, timeoutMs?: number): Promise<void>;
  failover(replica: ClusterMember): Promise<void>;
  fill(count: number): Promise<readonly string[]>;
  addNode(options?: AddedNode): Promise<ClusterMember>;
  reshard(move: SlotMove): Promise<void>;
  partition(...groups: readonly (readonly (ClusterMember | "clients")[])[]): void;
  heal(): void;
  delay(
    from: ClusterMember | readonly ClusterMember[],
    to: ClusterMember | readonly ClusterMember[],
    ms: number,
  ): void;
  drop(rate: number): void;
  events(): AsyncIterableIterator<ClusterEvent>;
  stop(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}
export declare function startCluster(options?: ClusterOptions): Promise<EmbeddedCluster>;
export interface SentinelsOptions extends SecurityOptions {
  readonly sentinels?: number | undefined;
  readonly masters?: number | undefined;
  readonly replicas?: number | undefined;
  readonly port?: number | undefined;
  readonly config?: Directives | undefined;
  readonly downAfterMs?: number | undefined;
  readonly timeoutMs?: number | undefined;
  readonly onCrash?: OnCrash | undefined;
}
export interface WatchedMaster extends BreakableNode {
  readonly name: string;
  readonly replicas: readonly BreakableNode[];
  readonly replicaPorts: readonly number[];
}
export interface EmbeddedSentinels extends EmbeddedDeployment {
  readonly sentinels: BreakableNode[];
  readonly masters: readonly WatchedMaster[];
  stop(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}
export declare function startSentinels(options?: SentinelsOptions): Promise<EmbeddedSentinels>;
