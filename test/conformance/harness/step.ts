// The steps of a random conformance test, which runs the same sequence of steps against redis-server
// (`theirs`) and slotmesh (`ours`). A step is either a request, whose replies are compared, or a probe. A
// probe is a function that sends several requests and summarizes the replies as text, and the two texts are
// compared.
import type { Client } from "../../support/client.ts";
import type { Argument, Reply } from "../../support/resp.ts";
import type { Random } from "../../support/random.ts";

/** Returns a description of how two replies differ, or undefined if they are equivalent. */
export type Compare = (theirs: Reply, ours: Reply) => string | undefined;

export interface Request {
  readonly args: readonly Argument[];
  /** Default: compare byte by byte. */
  readonly compare?: Compare;
}

export interface Probe {
  readonly name: string;
  /** Runs the probe against one server. The result must be the same for both servers. */
  readonly find: (client: Client) => Promise<string>;
}

export type Step = Request | Probe;

export type Mode = "alone" | "cluster";

/**
 * Generates the next step. The result depends only on the random number generator and the mode, never on a
 * server's replies.
 */
export type Generator = (random: Random, mode: Mode) => Step;

export function isProbe(step: Step): step is Probe {
  return "find" in step;
}
