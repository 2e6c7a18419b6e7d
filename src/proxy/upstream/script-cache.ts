// The scripts that clients have sent. Libraries send a script once and then use its SHA1, also inside MULTI, where
// NOSCRIPT would leave a transaction half done. But a node's scripts reach neither its replicas nor the target of a
// migration. The proxy therefore loads a script on each connection before the first request there that names it.
import { bytesOf } from "../../base/byte-text.ts";
import type { Row } from "../../commands/table.ts";
import type { Args } from "../../engine/args.ts";
import { digest } from "../../io/hash.ts";
import type { Log } from "../../io/serving/log.ts";
import { encodeRequest } from "../../resp/encode.ts";
import type { Destination } from "./destination.ts";
import type { ShardLink } from "./link.ts";
import { RecentValues } from "./recent-values.ts";
import { errorText, isError, ReplyCollector } from "./reply-collector.ts";

/** The limit for the scripts that have been named by SHA1, and again for the others. */
const MAX_BYTES = 33_554_432;
/** Memory per script, beyond its source. */
const ENTRY_BYTES = 512;
export const NO_SCRIPTS: readonly string[] = [];

/** SCRIPT LOAD requests by SHA1. */
type RecentScripts = RecentValues<Uint8Array>;

const createRecentScripts = (log: Log): RecentScripts =>
  new RecentValues(
    MAX_BYTES,
    (request) => request.length + ENTRY_BYTES,
    ({ length: count }) =>
      log.warn(
        `The script cache is full, and drops its ${count} least recently used scripts. After a move or a failover, ` +
          "EVALSHA replies NOSCRIPT for them. Pass values to scripts as arguments, instead of generating scripts.",
      ),
  );

export class ScriptCache {
  /** These are separate, so that an application that generates scripts for EVAL does not displace the others. */
  #named!: RecentScripts;
  #evaluated!: RecentScripts;
  /** By node: the number of requests of `flushOn` without a reply. */
  readonly #flushCounts = new WeakMap<Destination, number>();
  readonly #fetching = new Set<string>();
  #loaded = new WeakMap<ShardLink, { readonly connection: number; readonly requests: WeakSet<Uint8Array> }>();

  constructor(private readonly log: Log) {
    this.clear();
  }

  /** Remembers the script that a request contains. Returns the SHA1 digests that the request names. */
  observe({ fullName }: Row, args: Args): readonly string[] {
    switch (fullName) {
      case "evalsha":
      case "evalsha_ro":
        return [args.latin1(1).toLowerCase()];
      case "script|exists":
      case "script|show":
        return Array.from({ length: args.count - 2 }, (_, i) => args.latin1(i + 2).toLowerCase());
      case "eval":
      case "eval_ro":
        this.#remember(args.view(1), this.#evaluated);
        break;
      case "script|load":
        this.#remember(args.view(2), this.#named);
        break;
      case "script|flush":
        if (args.count === 2 || (args.count === 3 && (args.is(2, "SYNC") || args.is(2, "ASYNC"))))
          this.clear();
    }
    return NO_SCRIPTS;
  }

  #remember(source: Uint8Array, scripts: RecentScripts): void {
    const name = digest("sha1", source);
    const known = this.#named.get(name);
    // A new view counts as not loaded anywhere. The nodes may have lost the script by another proxy's SCRIPT FLUSH.
    if (known !== undefined) this.#named.set(name, known.subarray());
    else if (scripts.get(name) === undefined) scripts.set(name, encodeRequest(["SCRIPT", "LOAD", source]));
  }

  /** Sends the scripts that the link's connection has not carried yet. Returns the link. */
  loadOn(link: ShardLink, names: readonly string[]): ShardLink {
    for (const name of names) {
      const request = this.#named.get(name) ?? this.#evaluated.get(name);
      if (request === undefined && link.profile.isPinned === true) this.#fetch(link, name);
      if (request === undefined) continue;
      if (this.#loaded.get(link)?.connection !== link.nextConnection)
        this.#loaded.set(link, { connection: link.nextConnection, requests: new WeakSet() });
      const { requests } = this.#loaded.get(link)!;
      if (requests.has(request)) continue;
      if (this.#flushCountOf(link) === 0) requests.add(request);
      this.#named.set(name, request);
      const receiver = new ReplyCollector((reply) => {
        if (isError(reply) && !errorText(reply).startsWith("NOPERM ")) requests.delete(request);
      });
      link.send(receiver, request);
    }
    return link;
  }

  /** Sends a SCRIPT FLUSH that no client waits for. It may erase newer scripts, so none counts as loaded meanwhile. */
  flushOn(link: ShardLink, request: Uint8Array): void {
    this.#flushCounts.set(link.destination, this.#flushCountOf(link) + 1);
    this.#loaded = new WeakMap();
    link.send(
      new ReplyCollector(() => this.#flushCounts.set(link.destination, this.#flushCountOf(link) - 1)),
      request,
    );
  }

  #flushCountOf({ destination }: ShardLink): number {
    return this.#flushCounts.get(destination) ?? 0;
  }

  /** Learns a script that has reached the node in another way, such as through another proxy. */
  #fetch(link: ShardLink, name: string): void {
    if (this.#fetching.has(name)) return;
    this.#fetching.add(name);
    const receiver = new ReplyCollector((reply) => {
      if (this.#fetching.delete(name) && !isError(reply))
        this.#remember(reply.subarray(reply.indexOf("\n".charCodeAt(0)) + 1, -2), this.#named);
    });
    link.send(receiver, encodeRequest(["SCRIPT", "SHOW", bytesOf(name)]));
  }

  clear(): void {
    this.#fetching.clear();
    this.#named = createRecentScripts(this.log);
    this.#evaluated = createRecentScripts(this.log);
  }
}
