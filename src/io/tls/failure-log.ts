// Logs failed handshakes at a limited rate, because any peer can cause them.
import { monotonicMs } from "../clock.ts";
import { formatAddress } from "../serving/addresses.ts";
import { RareWarnings } from "../serving/rare-warnings.ts";
import type { HandshakeFailure } from "./acceptor.ts";

/**
 * Returns a `failed` callback for TLS listeners. It logs each kind of failure at most once in 10 seconds, so a
 * frequent kind cannot hide another. A disconnect is logged as `verbose`, because TCP health checks cause it.
 */
export function handshakeFailureLogger(
  write: (level: "verbose" | "warning", text: string) => void,
  nowMs = monotonicMs,
): (failure: HandshakeFailure) => void {
  const warnings = new RareWarnings(nowMs);
  return ({ kind, reason, remoteAddress, remotePort }) => {
    const address = formatAddress(remoteAddress, remotePort);
    const text = warnings.admit(kind, `TLS handshake with ${address} failed: ${reason}`);
    if (text !== undefined) write(kind === "closed" ? "verbose" : "warning", text);
  };
}
