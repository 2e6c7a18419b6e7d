// Parses the MOVED and ASK errors of a cluster node.
import { SLOT_COUNT } from "../../assembly/abi.ts";

export interface Redirect {
  readonly kind: "MOVED" | "ASK";
  /** Empty means the host of the node that replied. */
  readonly host: string;
  readonly port: number;
}

/** Returns undefined for any other error. */
export function parseRedirect(error: string): Redirect | undefined {
  const [, kind, slot, host = "", port] = /^(MOVED|ASK) (\d+) (.*):(\d+)$/.exec(error) ?? [];
  if (kind === undefined || Number(slot) >= SLOT_COUNT) return undefined;
  return { kind: kind as Redirect["kind"], host, port: Number(port) };
}
