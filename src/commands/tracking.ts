// The interface through which command handlers control key tracking for client-side caching (CLIENT
// TRACKING).
import type { Client } from "./context.ts";

/** The options of CLIENT TRACKING ON. */
export interface TrackingRequest {
  /** ID of the client that receives the invalidation messages. 0 means the tracking client itself. */
  readonly redirect: number;
  /**
   * Which keys are tracked. `read`: all keys that the client reads. `optin`: only keys read right after
   * CLIENT CACHING YES. `optout`: all except keys read right after CLIENT CACHING NO. `broadcast`: all keys
   * that match `prefixes`.
   */
  readonly scope: "read" | "optin" | "optout" | "broadcast";
  /** True if the client's own writes do not send it invalidation messages. */
  readonly noLoop: boolean;
  /** Key prefixes for broadcast mode, as latin1 strings. */
  readonly prefixes: readonly string[];
}

/** The state of a connection that has tracking enabled. */
export interface TrackingState extends TrackingRequest {
  /** True after CLIENT CACHING, which applies to the next command only. */
  hasCaching: boolean;
  /** True if an invalidation could not be delivered because the redirect client has disconnected. */
  isBroken: boolean;
}

/** Returns a connection's state after CLIENT TRACKING ON. */
export function stateAfter(request: TrackingRequest, before: TrackingState | undefined): TrackingState {
  const added = request.scope === "broadcast" && request.prefixes.length === 0 ? [""] : request.prefixes;
  const prefixes = [...new Set([...(before?.prefixes ?? []), ...added])].toSorted();
  return { ...request, prefixes, hasCaching: before?.hasCaching ?? false, isBroken: false };
}

export interface Tracking {
  /** Enables tracking or updates its options. New prefixes are added to the existing ones. */
  start(client: Client, request: TrackingRequest): void;
  stop(client: Client): void;
}
