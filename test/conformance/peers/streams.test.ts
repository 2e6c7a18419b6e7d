// Compares the stream commands with Redis 8.8.
import type { Random } from "../../support/random.ts";
import { conformance, examples } from "../harness/conformance.ts";
import { isProbe, type Step } from "../harness/step.ts";
import { peerStreamStep } from "./streams.stream.ts";

conformance("streams", peerStreamStep, { steps: 9000, peer: "redis" });

/** Leaves out MINID, after which Redis 8.8 may fail to load its own file because a listpack has no live entry. */
const withReloads = (random: Random): Step => {
  const step = random.chance(0.005) ? { args: ["DEBUG", "RELOAD"] } : peerStreamStep(random);
  return !isProbe(step) && step.args.some((arg) => /^minid$/i.test(String(arg))) ? withReloads(random) : step;
};

conformance("streams with reloads", withReloads, { modes: ["alone"], peer: "redis" });

examples(
  {
    "a blocking read in a transaction creates its consumer": [
      "XGROUP CREATE s g 0 MKSTREAM",
      "MULTI",
      "XREADGROUP GROUP g ann BLOCK 0 CLAIM 0 STREAMS s s > >",
      "XREAD BLOCK 0 STREAMS s +",
      "EXEC",
    ].map((line) => line.split(" ")),
  },
  "redis",
);
