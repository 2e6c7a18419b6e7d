// The state of ../handover.ts.
import type { NodeId } from "../bus/message.ts";

/** The Pub/Sub messages that one process publishes form a stream, and are numbered from 1. */
export interface StreamPosition {
  readonly stream: string;
  readonly number: number;
}

/** A planned transfer of pinned databases to this node. */
export interface Handover {
  readonly id: string;
  readonly source: NodeId;
  readonly startedAtMs: number;
  /** By peer: the time of the last request for a marker. */
  readonly askedAtMs: Map<NodeId, number>;
  /** The peers whose marker has not yet reached this node, and the source. */
  readonly awaitedHere: Set<NodeId>;
  readonly awaitedAtSource: Set<NodeId>;
  /** By stream: the number after which this node receives every message. */
  readonly starts: Map<string, number>;
  /** The peers that were frozen or dead at the transfer. They need no marker. */
  readonly silent: Set<NodeId>;
}

/** What the source reports to the target after the transfer of a database. */
export interface HandoverReport {
  readonly id: string;
  readonly database: number;
  /** The number of tickets with subscriptions. */
  readonly subscriberCount: number;
  /** The terms whose writes the source had, newest first. A term is one node's period as the owner. */
  readonly terms: readonly string[];
}

export class Handovers {
  /** The name of this process's stream. It is chosen at the first handover. */
  stream: string | undefined;
  publishedCount = 0;
  startedCount = 0;
  /** By database. */
  readonly incoming = new Map<number, Handover>();
  /** By database: the id of the latest handover that has this node as its source. */
  readonly outgoing = new Map<number, string>();
  /** By database: the former owner's last message before the transfer, which may still be on its way here. */
  readonly lastBeforeTransfer = new Map<number, StreamPosition>();
}
