// Compares the stream commands with Redis 8.8.
import { conformance } from "../harness/conformance.ts";
import { peerStreamStep } from "./streams.stream.ts";

conformance("streams", peerStreamStep, { steps: 9000, peer: "redis" });

conformance(
  "streams with reloads",
  (random) => (random.chance(0.005) ? { args: ["DEBUG", "RELOAD"] } : peerStreamStep(random)),
  { modes: ["alone"], peer: "redis" },
);
