// Connects to another member of the cluster, for an atomic slot migration or a search. A cluster without replicas
// often has no `masterauth`, so a node then answers NOAUTH with its own `requirepass`.
import { isIdentified } from "../../cluster/links.ts";
import type { ClusterNode } from "../../cluster/node.ts";
import type { ClusterState } from "../../cluster/state.ts";
import { after } from "../../io/clock.ts";
import { bytesOf } from "../../resp/byte-text.ts";
import { PeerLink, type PeerLinkParts, type PeerListener } from "./peer-link.ts";

/** A member that has just joined or reconnected gets about two seconds to answer on the bus. */
const RETRY_MS = 100;
const MAX_RETRIES = 20;

export interface LinkRequest extends PeerListener {
  /** False if the requesting user may not know `requirepass`, and could obtain it by adding a node. */
  readonly canUseRequirepass: boolean;
}

export function openMemberLink(
  parts: PeerLinkParts,
  state: Readonly<ClusterState>,
  peer: ClusterNode,
  request: LinkRequest,
): PeerLink {
  const { config } = parts;
  const { ip, port } = peer;
  const hasFallback = config.text("masterauth") === "" && config.text("requirepass") !== "";
  const fail = (reason: string): void => {
    link.close();
    request.closed(reason);
  };
  let retries = 0;
  const ping = (): void => link.ask(["PING"], onPingReply);
  const onPingReply = (line: string): void => {
    if (!line.startsWith("-NOAUTH")) return request.connected();
    const password = config.text("requirepass");
    if (!request.canUseRequirepass) return fail(line.slice(1));
    if (peer.ip !== ip || peer.port !== port || !isIdentified(state, peer)) {
      if (retries++ < MAX_RETRIES) return void after(RETRY_MS, ping);
      return fail("the node requires a password, but does not answer on the cluster bus");
    }
    // The error is not quoted: a node on which AUTH is renamed repeats the password in it.
    link.ask(["AUTH", bytesOf(password)], (reply) =>
      reply === "+OK" ? request.connected() : fail("WRONGPASS the nodes do not share one requirepass"),
    );
  };
  const link: PeerLink = new PeerLink(parts, peer, state.options.nodeTimeoutMs, {
    ...request,
    connected: () => (hasFallback ? ping() : request.connected()),
    closed: fail,
  });
  return link;
}
