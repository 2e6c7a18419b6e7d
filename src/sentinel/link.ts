// Creates and inspects the links to instances (`InstanceLink`).
import type { Instance, InstanceLink } from "./instance.ts";

/**
 * Creates a link. The link starts as if a PING were pending, so that an instance that never replies becomes
 * SDOWN.
 */
export function createLink(nowMs: number): InstanceLink {
  return {
    owners: new Set(),
    commands: undefined,
    hellos: undefined,
    helloRepliesDue: 0,
    commandsSinceMs: 0,
    hellosSinceMs: 0,
    lastHelloAtMs: 0,
    localIp: "",
    pendingReplies: [],
    lastConnectAttemptAtMs: 0,
    pingPendingSinceMs: nowMs,
    pingSentAtMs: 0,
    lastPingReplyAtMs: nowMs,
    availableAtMs: nowMs,
  };
}

/** Returns true if all connections that the instance needs are established or connecting. */
export const isConnected = ({ kind, link }: Instance): boolean =>
  link.commands !== undefined && (kind === "sentinel" || link.hellos !== undefined);
