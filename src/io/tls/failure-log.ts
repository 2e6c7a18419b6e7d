// Logs failed handshakes at a limited rate, because any peer can cause them.
import { monotonicMs } from "../clock.ts";
import { formatAddress } from "../serving/addresses.ts";
import type { HandshakeFailure } from "./acceptor.ts";
import type { TlsFailureKind } from "./errors.ts";

const INTERVAL_MS = 10_000;

/**
 * Returns a `failed` callback for TLS listeners. It logs each kind of failure at most once in 10 seconds, so a
 * frequent kind cannot hide another. A disconnect is logged as `verbose`, because TCP health checks cause it.
 */
export function handshakeFailureLogger(
  write: (level: "verbose" | "warning", text: string) => void,
  nowMs = monotonicMs,
): (failure: HandshakeFailure) => void {
  const recent = new Map<TlsFailureKind, { readonly loggedAtMs: number; skipped: number }>();
  return ({ kind, reason, remoteAddress, remotePort }) => {
    const last = recent.get(kind);
    if (last !== undefined && nowMs() - last.loggedAtMs < INTERVAL_MS) {
      last.skipped++;
      return;
    }
    recent.set(kind, { loggedAtMs: nowMs(), skipped: 0 });
    const more = last?.skipped ? ` (${last.skipped} more since the last report)` : "";
    write(
      kind === "closed" ? "verbose" : "warning",
      `TLS handshake with ${formatAddress(remoteAddress, remotePort)} failed: ${reason}${more}`,
    );
  };
}
