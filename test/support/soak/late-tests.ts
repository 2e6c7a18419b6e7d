// Preload script that starts no further test of a file once the soak has ended. Bun cannot skip a test at run
// time, so the test fails with a message that the runner recognizes. The file's hooks still clean up.
import { beforeEach } from "bun:test";
import { soakEndAtMs } from "../repetitions.ts";
import { NOT_STARTED } from "../runner/progress.ts";

/** A file that starts just before the deadline needs this time to reach its first tests. */
const GRACE_MS = 20_000;

beforeEach(() => {
  if (Date.now() > soakEndAtMs + GRACE_MS) throw new Error(NOT_STARTED);
});
