// A sentinel's outbound connections, by the IDs that the state machine gives them.
import { bytesOf, byteText } from "../../base/byte-text.ts";
import { RespClient } from "../../client/resp-client.ts";
import type { ReplyValue } from "../../resp/reply-reader.ts";
import type { SentinelEvent } from "../../sentinel/events.ts";
import type { ChannelId } from "../../sentinel/instance.ts";
import type { NodeTls } from "../connections/tls.ts";

const CONNECT_TIMEOUT_MS = 5000;

export class Channels {
  readonly #clients = new Map<ChannelId, RespClient<ReplyValue>>();

  constructor(
    private readonly tls: NodeTls,
    private readonly emit: (event: SentinelEvent) => void,
  ) {}

  open(channel: ChannelId, host: string, port: number): void {
    const target = { host, port, tls: this.tls.contextFor("tls-replication") };
    const client: RespClient<ReplyValue> = new RespClient(target, {
      read: (reader) => reader.next(byteText), // master names are bytes, and hello messages must match them
      connectTimeoutMs: CONNECT_TIMEOUT_MS,
      connected: (localIp) => this.emit({ type: "connected", channel, localIp }),
      onReply: (value) => this.emit({ type: "replied", channel, value }),
      closed: ({ cause }) => {
        this.tls.logIfTlsError(cause, host, port);
        // In TLS 1.3, a server rejects the client's certificate only after the client's handshake has ended.
        const reason = client.tlsCloseReason;
        if (reason !== undefined)
          this.tls.logFailure({ kind: "rejected", reason, remoteAddress: host, remotePort: port });
        this.#clients.delete(channel);
        this.emit({ type: "closed", channel });
      },
    });
    this.#clients.set(channel, client);
  }

  send(channel: ChannelId, request: readonly string[]): void {
    this.#clients.get(channel)?.request(...request.map(bytesOf));
  }

  close(channel: ChannelId): void {
    this.#clients.get(channel)?.close();
    this.#clients.delete(channel);
  }

  closeAll(): void {
    for (const channel of this.#clients.keys()) this.close(channel);
  }
}
