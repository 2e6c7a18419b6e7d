// Compares sets, lists, sorted sets, SORT and the blocking commands with Redis 8.8, and ZSCAN NOSCORES with
// Valkey.
import { randomBlocking } from "../harness/blocking-random.ts";
import { conformance, examples } from "../harness/conformance.ts";
import { mixedScoresStep } from "../types/lexranges.stream.ts";
import { peerListStep, peerSetStep, peerSortedSetStep, peerSortingStep } from "./collections.stream.ts";

const peer = "redis";

conformance("sets of Redis 8", peerSetStep, { peer });
conformance("lists of Redis 8", peerListStep, { peer, modes: ["alone"] });
conformance("sorted sets of Redis 8", peerSortedSetStep, { peer, modes: ["alone"] });
conformance("mixed scores of Redis 8", mixedScoresStep, { peer, modes: ["alone"] });
conformance("sorting of Redis 8", peerSortingStep, { peer });
randomBlocking(peer);

const encoding = ["OBJECT", "ENCODING", "k"];
const range = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, i) => from + i);

examples(
  {
    "a set listpack keeps the insertion order": [
      ["SADD", "a", 3, 1, "x", 2, "b"],
      ["SADD", "b", "x", 9, 2, 3, 1, "b", "c"],
      ["SREM", "b", "x"],
      ...["SINTERSTORE", "SUNIONSTORE", "SDIFFSTORE"].flatMap((command) => [
        [command, "k", "b", "a"],
        ["SMEMBERS", "k"],
        ["SSCAN", "k", 0, "COUNT", 1],
      ]),
    ],
    "a count that cannot be negated": [["LREM", "k", "-9223372036854775808", "a"]],
    "a list converts at the size limit": range(8170, 8196).flatMap((length) => [
      ["DEL", "k"],
      ["RPUSH", "k", "x".repeat(length)],
      encoding,
      ["LPUSH", "k", "a"],
      encoding,
    ]),
    "a list converts back at half the size limit": range(4080, 4090).flatMap((length) => [
      ["DEL", "k"],
      ["RPUSH", "k", "x".repeat(length), "y".repeat(5000)],
      ["RPOP", "k"],
      encoding,
    ]),
  },
  peer,
);

examples(
  {
    "ZSCAN NOSCORES": [
      ["ZADD", "small", 1, "a", 2, "b"],
      ["ZADD", "large", 1, "x".repeat(65)],
      ...["small", "large", "missing"].flatMap((key) => [
        ["ZSCAN", key, 0, "NOSCORES"],
        ["ZSCAN", key, 0, "noscores", "MATCH", "a", "NOSCORES", "COUNT", 5],
        ["ZSCAN", key, 0, "MATCH", "NOSCORES"],
        ["ZSCAN", key, 0, "NOSCORES", "x"],
      ]),
    ],
  },
  "valkey",
);
