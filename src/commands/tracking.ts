// The interface through which command handlers control key tracking for client-side caching (CLIENT
// TRACKING).
import type { Client, TrackingRequest, TrackingState } from "./client.ts";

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
