// Test timeouts. They only end a test that hangs, and are long because a test can take six times as long beside
// the other workers as alone.
import { repetitions, soakDeadlineAtMs } from "./repetitions.ts";

export const DEFAULT_RUN_TIMEOUT_MS = 480_000;
export const LONG_RUN_TIMEOUT_MS = 600_000;
/** The time that the loops of this file take in a soak. */
const LOOPS_MS = Math.max(0, (soakDeadlineAtMs ?? 0) - Date.now());

/**
 * When a test reaches this timeout, Bun kills the child processes of the whole test file. Each wait inside a test
 * therefore has its own shorter timeout.
 */
export const TEST_TIMEOUT_MS = repetitions(DEFAULT_RUN_TIMEOUT_MS, LONG_RUN_TIMEOUT_MS) + LOOPS_MS;

/**
 * The node timeout of real servers in a test that needs them to detect a silent peer, or a dead peer of Redis. A busy
 * machine could stall a healthy server for longer than a shorter timeout.
 */
export const DETECTION_MS = 5000;
