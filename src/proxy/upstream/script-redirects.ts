// A script can return any error, including a MOVED or ASK error with an address outside the cluster. A connection
// to that address would reveal the password, so the cluster must first confirm an unknown address.
import { encodeRequest } from "../../resp/encode.ts";
import { decodeRequest } from "../routing/request-table.ts";
import type { ShardLink } from "./link.ts";
import { errorText, isError, sendRequest } from "./reply-collector.ts";
import type { ProxyShard } from "./shard.ts";

const NOT_CONFIRMED = "a script has redirected to this address, but the cluster has not";

/** A request that has received a redirect, and the link on which it was sent. */
export interface RedirectOrigin {
  readonly request: Uint8Array;
  readonly link: ShardLink;
}

/**
 * Repeats a script's request with an empty script, SHA1 or function name, and resolves to the error, if any. No
 * script can have caused that error. Unlike CLUSTER NODES, this request needs no further permission.
 */
export async function errorWithoutScript({ request, link }: RedirectOrigin): Promise<string> {
  const args = decodeRequest(request);
  const words = Array.from({ length: args.count }, (_, i) => (i === 1 ? "" : args.view(i)));
  const reply = await sendRequest(link, encodeRequest(words.slice(0, 3 + Number(args.latin1(2)))));
  return isError(reply) ? errorText(reply) : "";
}

/** The target of a script's redirect. Until it is confirmed, its links queue their requests, which keeps their order. */
export class UnconfirmedNode {
  /** Number of checks in progress. */
  checkCount = 0;
  #allowConnections!: () => void;

  constructor(readonly shard: ProxyShard) {
    shard.confirmation = new Promise((resolve) => (this.#allowConnections = resolve));
  }

  confirm(): ProxyShard {
    this.shard.confirmation = undefined;
    this.#allowConnections();
    return this.shard;
  }

  reject(): void {
    this.shard.close(NOT_CONFIRMED);
  }
}
