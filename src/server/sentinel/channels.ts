// The sockets of a sentinel's connections. What is to be sent before one is up waits for that.
import { contained } from "../../io/fault-domain.ts";
import { connect, type Connection } from "../../io/sockets.ts";
import { bytesOf, byteText } from "../../resp/byte-text.ts";
import { encodeRequest } from "../../resp/encode.ts";
import { ReplyReader } from "../../resp/reply-reader.ts";
import type { SentinelEvent } from "../../sentinel/events.ts";
import type { ChannelId } from "../../sentinel/link.ts";

const CONNECT_TIMEOUT_MS = 5000;

interface Channel {
  /** Undefined = still being made. */
  connection: Connection | undefined;
  readonly queued: Uint8Array[];
}

const ignoreEvents = { received: (): void => {}, closed: (): void => {} };

export class Channels {
  readonly #channels = new Map<ChannelId, Channel>();

  constructor(private readonly emit: (event: SentinelEvent) => void) {}

  open(id: ChannelId, ip: string, port: number): void {
    const channel: Channel = { connection: undefined, queued: [] };
    this.#channels.set(id, channel);
    const opened = contained((connection: Connection) => this.#opened(id, channel, connection));
    const refused = contained(() => this.#onClosed(id, channel));
    connect(ip, port, CONNECT_TIMEOUT_MS).then(opened, refused);
  }

  send(id: ChannelId, request: readonly string[]): void {
    const channel = this.#channels.get(id);
    if (channel === undefined) return;
    const bytes = encodeRequest(request.map(bytesOf));
    if (channel.connection === undefined) channel.queued.push(bytes);
    else channel.connection.send(bytes);
  }

  close(id: ChannelId): void {
    const channel = this.#channels.get(id);
    this.#channels.delete(id);
    if (channel?.connection === undefined) return;
    channel.connection.handler = ignoreEvents;
    channel.connection.close();
  }

  closeAll(): void {
    for (const id of this.#channels.keys()) this.close(id);
  }

  #opened(id: ChannelId, channel: Channel, connection: Connection): void {
    if (this.#channels.get(id) !== channel) {
      connection.handler = ignoreEvents;
      return connection.close();
    }
    const reader = new ReplyReader(byteText); // master names are bytes, and hello messages must match them
    connection.handler = {
      received: (chunk) => this.#received(id, reader, chunk),
      closed: () => this.#onClosed(id, channel),
    };
    channel.connection = connection;
    for (const bytes of channel.queued.splice(0)) connection.send(bytes);
    this.emit({ type: "connected", channel: id, localIp: connection.localAddress });
  }

  #received(id: ChannelId, reader: ReplyReader, chunk: Uint8Array): void {
    const error = reader.read(chunk, (value) => this.emit({ type: "replied", channel: id, value }));
    if (error !== undefined) this.#closeAndReport(id); // the connection is as good as none
  }

  #closeAndReport(id: ChannelId): void {
    if (!this.#channels.has(id)) return;
    this.close(id);
    this.emit({ type: "closed", channel: id });
  }

  #onClosed(id: ChannelId, channel: Channel): void {
    if (this.#channels.get(id) !== channel) return;
    this.#channels.delete(id);
    this.emit({ type: "closed", channel: id });
  }
}
