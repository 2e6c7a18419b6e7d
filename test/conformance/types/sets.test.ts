// Compares slotmesh with redis-server on random set commands. See sets.stream.ts.
import { expect, test } from "bun:test";
import { conformance, examples } from "../harness/conformance.ts";
import { useServerPair } from "../harness/server-pair.ts";
import { setStep } from "./sets.stream.ts";

conformance("sets", setStep, { steps: 5000 });

examples({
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
});

const pair = useServerPair("alone");

test("after SPOP with a count, a set of integers has the same encoding as in Redis", async () => {
  const limits = [0, 3, 8, 512];
  const requests = limits.flatMap((before) =>
    limits.flatMap((after) =>
      [2, 4, 9, 13, 60].flatMap((size) =>
        [1, 3, 8, 11, 12, 50, 59].flatMap((count) => [
          ["DEL", "set"],
          ["CONFIG", "SET", "set-max-intset-entries", before],
          ["SADD", "set", ...Array.from({ length: size }, (_, i) => i)],
          ["CONFIG", "SET", "set-max-intset-entries", after],
          ["SPOP", "set", count],
          ["OBJECT", "ENCODING", "set"],
        ]),
      ),
    ),
  );
  const [theirs, ours] = await Promise.all(
    [pair.servers.theirs, pair.servers.ours].map(async (server) => {
      const replies = await (await server.connect()).pipeline(requests);
      return replies.filter((_, i) => i % 6 === 5).map(({ raw }) => raw.toString());
    }),
  );
  expect(new Set(theirs).size).toBe(4); // intset, listpack, hashtable and deleted
  expect(ours).toEqual(theirs!);
});
