// Test timeouts. They only end a test that hangs, and are long because a test can take six times as long beside
// the other workers as alone.
import { repetitions } from "./repetitions.ts";

export const DEFAULT_RUN_TIMEOUT_MS = 240_000;
export const LONG_RUN_TIMEOUT_MS = 600_000;

/**
 * When a test reaches this timeout, Bun kills the child processes of the whole test file. Each wait inside a test
 * therefore has its own shorter timeout.
 */
export const TEST_TIMEOUT_MS = repetitions(DEFAULT_RUN_TIMEOUT_MS, LONG_RUN_TIMEOUT_MS);
