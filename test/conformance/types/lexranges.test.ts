// Compares lexicographic ranges on sorted sets of mixed scores with redis-server.
import { conformance } from "../harness/conformance.ts";
import { mixedScoresStep } from "./lexranges.stream.ts";

conformance("ranges of members of mixed scores", mixedScoresStep, { steps: 5000, modes: ["alone"] });
