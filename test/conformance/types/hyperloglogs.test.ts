// Compares the HyperLogLog commands with redis-server. hyperloglogs.stream.ts generates the requests.
import { conformance, examples } from "../harness/conformance.ts";
import { hyperLogLogStep } from "./hyperloglogs.stream.ts";

conformance("hyperloglogs", hyperLogLogStep, { steps: 6000 });

examples({
  "PFADD, PFCOUNT and PFDEBUG treat an oversized sparse HyperLogLog as Redis does": [
    ["PFADD", "h", "a"],
    ["APPEND", "h", "x".repeat(50_000)],
    ["PFDEBUG", "DECODE", "h"],
    ["PFADD", "h"],
    ["PFADD", "h", "b"],
    ["PFCOUNT", "h"],
    ["OBJECT", "ENCODING", "h"],
  ],
});
