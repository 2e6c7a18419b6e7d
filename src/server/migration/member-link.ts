// Connects to another member of the cluster, for a slot migration or a search.
//
// A cluster without replicas often has no `masterauth`. In that case this node sends PING first. If the peer replies
// with NOAUTH, this node logs in with its own `requirepass`.
import { bytesOf } from "../../base/byte-text.ts";
import { isIdentified } from "../../cluster/links.ts";
import type { ClusterNode } from "../../cluster/node.ts";
import type { ClusterState } from "../../cluster/state.ts";
import type { Config } from "../../config/config.ts";
import { after } from "../../io/clock.ts";
import { PeerLink, type PeerLinkParts, type PeerListener } from "./peer-link.ts";

/** A member that has just joined or reconnected gets about two seconds to answer on the bus. */
const RETRY_MS = 100;
const MAX_RETRIES = 20;

export interface LinkRequest extends PeerListener {
  /**
   * True if the link may log in with `requirepass`. Must be false for a user who is not allowed to know that password:
   * such a user could add a node to the cluster and receive the password there.
   */
  readonly canUseRequirepass: boolean;
}

/** True if only authenticated nodes can join the bus. Otherwise any machine could join to receive `requirepass`. */
export const mayRevealRequirepass = (config: Config): boolean =>
  config.flag("cluster-bus-port-protected-mode") ||
  config.text("cluster-bus-secret") !== "" ||
  config.flag("tls-cluster");

export function openMemberLink(
  parts: PeerLinkParts,
  state: Readonly<ClusterState>,
  peer: ClusterNode,
  request: LinkRequest,
): PeerLink {
  const { config } = parts;
  const { ip, port } = peer;
  const hasOnlyRequirepass = config.text("masterauth") === "" && config.text("requirepass") !== "";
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
    // Send the password only after the cluster bus has confirmed that the peer is at this address.
    if (peer.ip !== ip || peer.port !== port || !isIdentified(state, peer)) {
      if (retries++ < MAX_RETRIES) {
        after(RETRY_MS, ping);
        return;
      }
      return fail("the node requires a password, but does not answer on the cluster bus");
    }
    // Do not report the peer's error text. If AUTH is renamed there, the "unknown command" error contains the password.
    link.ask(["AUTH", bytesOf(password)], (reply) =>
      reply === "+OK" ? request.connected() : fail("WRONGPASS the nodes do not share one requirepass"),
    );
  };
  const link: PeerLink = new PeerLink(parts, peer, state.options.nodeTimeoutMs, {
    ...request,
    connected: () => (hasOnlyRequirepass ? ping() : request.connected()),
    closed: fail,
  });
  return link;
}
