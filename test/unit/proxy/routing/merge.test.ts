// Tests how the proxy merges the replies of several shards into one reply, and how it finds the end of each
// reply in a shard's output.
import { expect, test } from "bun:test";
import { type Merge, Merger } from "../../../../src/proxy/routing/merge.ts";
import type { Parts } from "../../../../src/proxy/routing/split.ts";
import { ReplyScanner } from "../../../../src/resp/reply-scanner.ts";
import { seeded } from "../../../support/random.ts";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const text = (reply: Uint8Array): string => new TextDecoder().decode(reply);
const NO_KEYS: Parts = { ofKey: [], keyCounts: [] };
function merged(merge: Merge, replies: readonly string[], keys = NO_KEYS): string {
  const merger = new Merger();
  // Shard replies can arrive in any order, so add them in reverse.
  for (const [part, reply] of [...replies.entries()].toReversed())
    merger.add(bytes(reply), 0, bytes(reply).length, part);
  try {
    return text(merger.bytes.slice(...merger.merge(merge, keys)));
  } finally {
    merger.release();
  }
}

test("replies from several shards are merged into one", () => {
  expect(merged("sum", [":1\r\n", ":41\r\n", ":0\r\n"])).toBe(":42\r\n");
  expect(merged("any", ["+OK\r\n", "+OK\r\n"])).toBe("+OK\r\n");
  expect(merged("every", ["*3\r\n:1\r\n:0\r\n:1\r\n", "*3\r\n:1\r\n:1\r\n:0\r\n"])).toBe(
    "*3\r\n:1\r\n:0\r\n:0\r\n",
  );
  expect(merged("joined", ["*1\r\n$1\r\na\r\n", "*0\r\n", "*2\r\n$-1\r\n:7\r\n"])).toBe(
    "*3\r\n$1\r\na\r\n$-1\r\n:7\r\n",
  );
  const replies = ["*3\r\n$1\r\nb\r\n*1\r\n:4\r\n+c\r\n", "*2\r\n$-1\r\n_\r\n"];
  expect(merged("in order", replies, { ofKey: [1, 0, 0, 1, 0], keyCounts: [3, 2] })).toBe(
    "*5\r\n$-1\r\n$1\r\nb\r\n*1\r\n:4\r\n_\r\n+c\r\n",
  );
});

test("an error from one shard becomes the reply", () => {
  for (const merge of ["sum", "any", "joined", "in order"] as const)
    expect(merged(merge, [":1\r\n", "-OOM no room\r\n", "-ERR other\r\n"])).toBe("-OOM no room\r\n");
});

test("a reply of the wrong type or length throws", () => {
  expect(() => merged("sum", ["+OK\r\n"])).toThrow("not an integer");
  for (const wrong of ["*1\r\n:1\r\n", "*-1\r\n", ":2\r\n", "*3\r\n:1\r\n:2\r\n:3\r\n"])
    expect(() => merged("in order", [wrong], { ofKey: [0, 0], keyCounts: [2] })).toThrow(
      "exactly one element per key",
    );
});

const REPLIES = [
  "+OK\r\n", "-ERR no\r\n", ":-12\r\n", "$-1\r\n", "$0\r\n\r\n", "$12\r\nwith\r\n$3\r\n*1\r\n", "*-1\r\n", "*0\r\n",
  "*3\r\n*2\r\n:1\r\n$1\r\na\r\n*0\r\n+x\r\n", "%2\r\n+a\r\n:1\r\n+b\r\n*1\r\n_\r\n", "~1\r\n#t\r\n", ",1.5\r\n", "(123\r\n",
  "=7\r\ntxt:abc\r\n", "!5\r\nERR x\r\n", "|1\r\n+ttl\r\n:9\r\n$2\r\nhi\r\n", ">2\r\n+a\r\n+b\r\n",
]; // prettier-ignore

test("reply boundaries are found however the stream is split", async () => {
  await seeded((random) => {
    for (let run = 0; run < 500; run++) {
      const replies = Array.from({ length: 12 }, () => random.pick(REPLIES));
      const all = bytes(replies.join(""));
      const scanner = new ReplyScanner();
      const found: number[] = [];
      for (let from = 0; from < all.length;) {
        const chunk = all.subarray(from, from + random.between(1, 30));
        for (let at = 0; at < chunk.length;) {
          const end = scanner.next(chunk, at);
          if (end < 0) break;
          found.push(from + end);
          at = end;
        }
        from += chunk.length;
      }
      let sum = 0;
      expect(found).toEqual(replies.map((reply) => (sum += reply.length)));
    }
  });
});

test("invalid RESP is rejected", () => {
  for (const wrong of ["HTTP/1.1", "$abc\r\n", "\r\n", "*1\r\nx"])
    expect(() => new ReplyScanner().next(bytes(wrong), 0)).toThrow(
      /^reply (starts with invalid type byte|has a non-numeric length)/,
    );
});
