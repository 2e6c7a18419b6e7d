// How the proxy connects to a shard or a sentinel, apart from the address.
import type { Address } from "../../client/address.ts";
import type { Target } from "../../client/resp-client.ts";
import type { OutboundTls } from "../config/tls.ts";

export type ConnectOptions = Omit<Target, keyof Address>;

export function connectOptionsOf(
  user: string | Uint8Array,
  password: string | Uint8Array,
  tls: OutboundTls | undefined,
): ConnectOptions {
  return {
    username: user || undefined,
    password: password || undefined,
    tls: tls?.context,
    tlsServerName: tls?.serverName,
  };
}
