// Which replica takes over from a master: of those that are well and have heard of the master lately enough, the one of
// the lowest priority number, then the one that has most of the data.
import type { Master, Replica } from "./instance.ts";
import { isConnected } from "./link.ts";
import type { Turn } from "./turn.ts";

/** Periods of PING and INFO within which a replica must have answered. */
const PING_PERIODS = 5;
const INFO_PERIODS = 3;
/** Times `down-after-milliseconds` a replica may have been without its master before that went down. */
const DOWN_AFTER_TIMES = 10;

export function bestReplica(turn: Turn, master: Master): Replica | undefined {
  return [...master.replicas.values()]
    .filter((replica) => isFit(turn, replica))
    .toSorted(
      (a, b) =>
        // One that another sentinel promoted, before it died, may have taken writes already.
        Number(b.reportedRole === "master") - Number(a.reportedRole === "master") ||
        a.priority - b.priority ||
        b.offset - a.offset ||
        // A replica that has never synchronized reports -1 seconds. Its offset may equal another's while it has no data.
        Number(a.linkDownMs < 0) - Number(b.linkDownMs < 0) ||
        byRunId(a, b),
    )[0];
}

/** Servers that do not tell their run id come last. */
function byRunId({ runId: a = "~" }: Replica, { runId: b = "~" }: Replica): number {
  return a < b ? -1 : Number(a > b);
}

function isFit({ state, nowMs }: Turn, replica: Replica): boolean {
  const { master, link, priority, infoAtMs, linkDownMs } = replica;
  const { pingPeriod, infoPeriod } = state.timings;
  if (replica.isDown || !isConnected(replica) || priority === 0) return false;
  if (nowMs - link.availableAtMs > pingPeriod * PING_PERIODS) return false;
  const infoValidMs = master.isDown ? pingPeriod * PING_PERIODS : infoPeriod * INFO_PERIODS;
  if (nowMs - infoAtMs > infoValidMs) return false;
  const masterDownMs = master.isDown ? nowMs - master.downSinceMs : 0;
  return linkDownMs <= masterDownMs + master.settings.downAfterMs * DOWN_AFTER_TIMES;
}
