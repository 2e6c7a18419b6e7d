// One request to a cluster. The proxy's RedirectingRequest follows its redirects, and this class adds two things:
// it waits for a failover if the master is unreachable, and it checks where a script's redirect points.
import { type Address, addressText } from "../../client/address.ts";
import { parseRedirect } from "../../client/redirect.ts";
import { after } from "../../io/clock.ts";
import type { ProxyClient } from "../../proxy/client.ts";
import { DEFAULT_PROFILE, type Link, type ReplyReceiver, UnreachableError } from "../../proxy/shards/link.ts";
import { RedirectingRequest, type RetryContext } from "../../proxy/shards/redirecting-request.ts";
import { ReplyCollector } from "../../proxy/shards/reply-collector.ts";
import type { Redirects } from "../../proxy/shards/shard-set.ts";
import type { Shard } from "../../proxy/shards/shard.ts";
import { byteText } from "../../resp/byte-text.ts";
import { encodeRequest } from "../../resp/encode.ts";
import { ReplyError } from "../../resp/errors.ts";

/** After a failover, the slot map names the old master until its next refresh. */
export const RELOCATE_INTERVAL_MS = 150;
export const MAX_RELOCATIONS = 10;

const SCRIPT_REQUEST = /^\*\d+\r\n\$\d+\r\n(eval|fcall)/i;
const CLUSTER_NODES = encodeRequest(["CLUSTER", "NODES"]);
const UNLISTED_TARGET = new ReplyError(
  "ERR the script's request was redirected to an address that CLUSTER NODES does not list",
);

export class ClusterRequest implements ReplyReceiver, RetryContext, Redirects {
  readonly redirects = this;
  #relocations = 0;
  /** The target of the redirect that was not followed. */
  #suspect: Address | undefined;
  #verified: string | undefined;

  constructor(
    private readonly client: ProxyClient,
    private readonly slot: number,
    private readonly request: Uint8Array,
    private readonly receiver: ReplyReceiver,
  ) {}

  send(link: Link): void {
    new RedirectingRequest(this.request, this, this, link).send();
  }

  #sendAgain(): void {
    const { isDisconnected, shardSet } = this.client;
    if (!isDisconnected) this.send(this.linkTo(shardSet.shardAt(this.slot)));
  }

  linkTo(shard: Shard): Link {
    return shard.link(this.client.profile, this.client.id);
  }

  claimRetry(): boolean {
    return !this.client.isDisconnected;
  }

  refreshTopology(): void {
    this.client.shardSet.redirects!.refreshTopology();
  }

  /** A script can return any error text, and a connection to its target would send the passwords there. */
  followRedirect(error: string): ReturnType<Redirects["followRedirect"]> {
    const { nodes, redirects } = this.client.shardSet;
    const redirect = parseRedirect(error);
    if (redirect === undefined) return undefined;
    const name = addressText(redirect);
    const isKnown = name === this.#verified || nodes.some((node) => node.name === name);
    if (isKnown || !SCRIPT_REQUEST.test(byteText(this.request))) return redirects!.followRedirect(error);
    this.#suspect = redirect;
    return undefined;
  }

  take(bytes: Uint8Array, from: number, to: number, isLast: boolean): void {
    if (this.#suspect === undefined) this.receiver.take(bytes, from, to, isLast);
    else this.#verify(this.#suspect);
  }

  fail(error: ReplyError): void {
    if (!(error instanceof UnreachableError) || ++this.#relocations > MAX_RELOCATIONS)
      this.receiver.fail(error);
    else after(RELOCATE_INTERVAL_MS, () => this.#sendAgain());
  }

  /** A master that is importing its first slot is not in the slot map. */
  #verify(target: Address): void {
    this.#suspect = undefined;
    const collector = new ReplyCollector((reply) => {
      if (++this.#relocations > MAX_RELOCATIONS || !listsNode(byteText(reply), target))
        return this.receiver.fail(UNLISTED_TARGET);
      this.#verified = addressText(target);
      this.#sendAgain();
    });
    this.client.shardSet.shardAt(this.slot).link(DEFAULT_PROFILE, 0).send(collector, CLUSTER_NODES);
  }
}

/** An empty host, which stands for the host of a known node, matches any node. */
function listsNode(clusterNodes: string, { host, port }: Address): boolean {
  return [...clusterNodes.matchAll(/^[\da-f]{40} (\S*):(\d+)@\d+,?([^,\s]*)/gm)].some(
    ([, ip, listedPort, hostname]) => Number(listedPort) === port && ["", ip, hostname].includes(host),
  );
}
