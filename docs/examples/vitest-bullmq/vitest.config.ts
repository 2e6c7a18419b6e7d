import { defineConfig } from "vitest/config";

// A failover can outlast Vitest's default timeouts: 5 seconds for a test, and 10 for a hook.
export default defineConfig({ test: { testTimeout: 120_000, hookTimeout: 60_000 } });
