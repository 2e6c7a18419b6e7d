// Watches a replicator after the first copy, and decides when it is safe to switch the clients to the target.
import { after, monotonicMs, pause } from "../../io/clock.ts";
import type { Replicator, Lag } from "./model.ts";

const POLL_MS = 250;
/** The source counts as idle after this time without a write. */
const QUIET_MS = 1500;
/** If a side takes longer to answer a poll, the source may have received writes unnoticed. */
const SLOW_POLL_MS = 2000;

export interface FollowStatus extends Pick<Lag, "behind" | "unit"> {
  /** `safe`: the target has all writes, and the source has been idle for a moment. */
  readonly state: "following" | "safe";
}

export interface LoopOptions {
  /** Called several times per second. */
  onStatus(status: FollowStatus): void;
  /** Resolves when the operator wants to finish. */
  readonly stopped: Promise<void>;
  readonly quietMs?: number | undefined;
}

/**
 * Resolves to the last state once the operator has stopped the loop and the target has all earlier writes.
 * @param beforeSafe runs before each `safe` status. It rejects if the target may have lost writes.
 */
export async function followUntilStopped(
  replicator: Pick<Replicator, "lag" | "catchUp">,
  { onStatus, stopped, quietMs = QUIET_MS }: LoopOptions,
  beforeSafe: () => Promise<void>,
): Promise<FollowStatus["state"]> {
  let isStopped = false;
  void stopped.then(() => (isStopped = true));
  let lastWrites: number | undefined;
  let quietSinceMs = 0;
  let hasCaughtUp = false;
  let status: FollowStatus | undefined;
  const distrust = (): void => void ([quietSinceMs, hasCaughtUp] = [monotonicMs(), false]);
  const poll = async (): Promise<void> => {
    const { behind, unit, writes, isStalled } = await replicator.lag();
    if (writes !== lastWrites || isStalled) distrust();
    lastWrites = writes;
    if (hasCaughtUp) await beforeSafe();
    onStatus((status = { state: hasCaughtUp ? "safe" : "following", behind, unit }));
  };
  const retract = (): void => {
    distrust();
    if (status?.state === "safe") onStatus((status = { ...status, state: "following" }));
  };
  for (;;) {
    const timer = after(SLOW_POLL_MS, retract);
    await poll().finally(() => timer.stop());
    if (isStopped) return await replicator.catchUp().then(() => status!.state);
    // The next poll shows whether the source stayed idle during the catch-up.
    if (!hasCaughtUp && monotonicMs() - quietSinceMs >= quietMs) {
      await replicator.catchUp();
      hasCaughtUp = true;
    } else await pause(POLL_MS);
  }
}

/** Decides whether it is safe to switch after all, if the operator has stopped the loop in another state. */
export async function staysIdle(
  replicator: Pick<Replicator, "lag" | "catchUp">,
  { quietMs = QUIET_MS }: Pick<LoopOptions, "quietMs">,
): Promise<boolean> {
  const { writes } = await replicator.lag();
  await pause(Math.min(quietMs, QUIET_MS));
  await replicator.catchUp();
  return (await replicator.lag()).writes === writes;
}
