// Compares the stream commands with Redis 8.8.
import { conformance, examples } from "../harness/conformance.ts";
import { peerStreamStep } from "./streams.stream.ts";

conformance("streams", peerStreamStep, { steps: 9000, peer: "redis" });

conformance(
  "streams with reloads",
  (random) => (random.chance(0.005) ? { args: ["DEBUG", "RELOAD"] } : peerStreamStep(random)),
  { modes: ["alone"], peer: "redis" },
);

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
