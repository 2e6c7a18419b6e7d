import { defineConfig } from "vitest/config";

// A failover takes longer than Vitest's default timeout of 5 seconds.
export default defineConfig({ test: { testTimeout: 60_000 } });
