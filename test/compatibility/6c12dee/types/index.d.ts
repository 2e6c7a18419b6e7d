// This release published its sources. These are the exports of its entry, with the imported types written out.
export type DirectiveValue = string | number | boolean | readonly (string | number)[];
export type Directives = Readonly<Record<string, DirectiveValue>>;
export declare class StartError extends Error {
  override readonly name = "StartError";
}
export interface ServerOptions {
  readonly port?: number | undefined;
  readonly dir?: string | undefined;
  readonly config?: Directives | undefined;
}
export interface EmbeddedServer {
  readonly host: string;
  readonly port: number;
  readonly ports: readonly [number];
  readonly dir: string;
  stop(): Promise<void>;
}
export interface ClusterOptions {
  readonly masters?: number;
  readonly replicas?: number;
  readonly port?: number;
  readonly dir?: string;
  readonly config?: Directives;
  readonly timeoutMs?: number;
}
export interface ClusterMember {
  readonly id: string;
  readonly host: string;
  readonly port: number;
  readonly dir: string;
  readonly role: "master" | "replica";
  readonly masterPort: number | undefined;
  readonly slots: readonly { readonly start: number; readonly end: number }[];
}
export interface EmbeddedCluster {
  readonly host: string;
  readonly ports: readonly number[];
  readonly nodes: readonly ClusterMember[];
  stop(): Promise<void>;
}
export declare function startServer(options?: ServerOptions): Promise<EmbeddedServer>;
export declare function startCluster(options?: ClusterOptions): Promise<EmbeddedCluster>;
