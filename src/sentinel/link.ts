// The connections to one instance, and how it answers on them. A link is shared by all masters another sentinel watches
// with us: one PING a second is enough for it, however many those are.
import type { Instance, Peer } from "./instance.ts";

/** Drawn by the machine, never used twice. */
export type ChannelId = number;

/** What the reply to a request is for. Replies come in the order of the requests. */
export type Awaited =
  | { readonly type: "ignored" }
  | { readonly type: "ping" | "info" | "hello"; readonly instance: Instance }
  /** SENTINEL IS-MASTER-DOWN-BY-ADDR. */
  | { readonly type: "state"; readonly peer: Peer };

export interface Link {
  /** Whose link it is; several are the same sentinel in the context of several masters. */
  readonly owners: Set<Instance>;
  /** The connection requests go out on, being made or up. */
  commands: ChannelId | undefined;
  /** The one that is subscribed to hellos; a sentinel's link has none. */
  hellos: ChannelId | undefined;
  /** Replies still due on the hello connection, up to and including the reply to SUBSCRIBE. */
  helloRepliesDue: number;
  commandsSinceMs: number;
  hellosSinceMs: number;
  /** When a hello of anybody's came in, our own included. */
  helloHeardAtMs: number;
  /** Our address on it; empty until it is up. */
  localIp: string;
  /** What was sent and not answered, in order. */
  awaited: Awaited[];
  /** When a connection was last tried. */
  triedAtMs: number;
  /** When the first PING was sent that waits for a good answer; 0 = none waits. A lost connection does not reset it. */
  waitsSinceMs: number;
  /** When the last PING was sent. */
  pingSentAtMs: number;
  /** When it last answered PING with anything, and when with PONG or the like. */
  answeredAtMs: number;
  availableAtMs: number;
}

/** Whoever never answers counts as silent from the beginning. */
export function createLink(nowMs: number): Link {
  return {
    owners: new Set(),
    commands: undefined,
    hellos: undefined,
    helloRepliesDue: 0,
    commandsSinceMs: 0,
    hellosSinceMs: 0,
    helloHeardAtMs: 0,
    localIp: "",
    awaited: [],
    triedAtMs: 0,
    waitsSinceMs: nowMs,
    pingSentAtMs: 0,
    answeredAtMs: nowMs,
    availableAtMs: nowMs,
  };
}

/** Whether all connections it needs are there, if only being made. */
export const isConnected = ({ kind, link }: Instance): boolean =>
  link.commands !== undefined && (kind === "sentinel" || link.hellos !== undefined);
