// Type declarations for libraries that ship without types. They cover only what the tests use.
declare module "redlock" {
  import type { Cluster, Redis } from "ioredis";
  export interface Lock {
    readonly value: string;
    extend(ttlMs: number): Promise<Lock>;
    unlock(): Promise<void>;
  }
  export default class Redlock {
    constructor(clients: readonly (Redis | Cluster)[], options: { retryCount?: number; retryDelay?: number });
    lock(resource: string | readonly string[], ttlMs: number): Promise<Lock>;
  }
}

declare module "express-session" {
  import type { IncomingMessage, ServerResponse } from "node:http";
  export interface SessionRequest extends IncomingMessage {
    session: { visits?: number; destroy(done: () => void): void };
  }
  export class Store {
    on(event: string, listener: () => void): this;
  }
  export interface SessionOptions {
    readonly store: Store;
    readonly secret: string;
    readonly resave: boolean;
    readonly saveUninitialized: boolean;
  }
  export default function session(
    options: SessionOptions,
  ): (request: IncomingMessage, response: ServerResponse, next: () => void) => void;
}
