// Compares random commands of all data types with Redis 8.8, with and without reloads from the RDB file or
// the AOF.
import { conformance, examples } from "../harness/conformance.ts";
import { peerClusterStep, peerFromAofStep, peerFromDumpStep } from "./mixed.stream.ts";

const modes = ["alone"] as const;

conformance("Redis 8 types", peerClusterStep, { peer: "redis", steps: 8000 });
conformance("Redis 8 types from RDB", peerFromDumpStep, { peer: "redis", modes });
conformance("Redis 8 types from AOF", peerFromAofStep, { peer: "redis", modes });

examples(
  {
    "a limit on elements ignores the size of a loaded list": [
      ["CONFIG", "SET", "list-max-listpack-size", 3],
      ["RPUSH", "l", "x".repeat(8180)],
      ["DEBUG", "RELOAD"],
      ["OBJECT", "ENCODING", "l"],
      ["RPUSH", "l", "y"],
    ],
    "options after the pairs of HSETEX count towards the listpack limits": [
      ["CONFIG", "SET", "hash-max-listpack-value", 3],
      ["HSETEX", "h", "FIELDS", 1, "f", "v", "KEEPTTL"],
    ],
    "a very long unknown argument": [["HSETEX", "h", "FIELDS", 1, "f", "v", "x".repeat(70_000)]],
  },
  "redis",
);
