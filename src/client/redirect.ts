// Parses the MOVED and ASK errors of a cluster node.
import { SLOT_COUNT } from "../../assembly/abi.ts";

export interface Redirect {
  readonly kind: "MOVED" | "ASK";
  readonly slot: number;
  /** Empty means the host of the node that replied. */
  readonly host: string;
  readonly port: number;
}

/**
 * Valkey misreads the internal secret of a Redis 8 node as that node's host, and appends arbitrary bytes. The
 * secret must reach neither a client nor a DNS server.
 */
export const isInternalSecret = (host: string): boolean => /^[0-9a-f]{40}/.test(host);

/** Removes such a secret from a MOVED or ASK error, with or without its RESP framing. */
export const withoutSecret = (error: string): string =>
  error.replace(/^(-?(?:MOVED|ASK) \d+ )[0-9a-f]{40}.*?(?=:\d+\s*$|$)/s, "$1");

/** Returns undefined for any other error. */
export function parseRedirect(error: string): Redirect | undefined {
  const [, kind, slot, host = "", port] = /^(MOVED|ASK) (\d+) (.*):(\d+)$/.exec(withoutSecret(error)) ?? [];
  if (kind === undefined || Number(slot) >= SLOT_COUNT) return undefined;
  return { kind: kind as Redirect["kind"], slot: Number(slot), host, port: Number(port) };
}
