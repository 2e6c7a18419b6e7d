// A client connection to another node's command port, authenticated with `masterauth` like a replica's.
// Replies are delivered as lines, because the slot migration protocol's replies are not all valid RESP.
import { bytesOf } from "../../base/byte-text.ts";
import { RespClient, type Target } from "../../client/resp-client.ts";
import type { Config } from "../../config/config.ts";
import type { NodeTls } from "../connections/tls.ts";

export interface PeerLinkParts {
  readonly config: Config;
  readonly tls: NodeTls;
}

export interface PeerListener {
  connected(): void;
  onLine(line: string): void;
  drained?(): void;
  /** Called once, but not after `close`. */
  closed(reason: string): void;
}

export class PeerLink extends RespClient<string> {
  constructor(
    { config, tls }: PeerLinkParts,
    peer: { ip: string; port: number },
    timeoutMs: number,
    listener: PeerListener,
  ) {
    const [username, password] = [config.text("masteruser"), config.text("masterauth")].map((text) =>
      text === "" ? undefined : bytesOf(text),
    );
    const target: Target = {
      host: peer.ip,
      port: peer.port,
      username,
      password,
      tls: tls.contextFor("tls-cluster"),
    };
    super(target, {
      read: (reader) => reader.nextLine(),
      connectTimeoutMs: timeoutMs,
      connected: () => listener.connected(),
      onReply: (line) => listener.onLine(line),
      drained: () => listener.drained?.(),
      closed: ({ kind, reason }) =>
        listener.closed(kind === "auth" ? `authentication with masterauth failed: ${reason}` : reason),
    });
  }
}
