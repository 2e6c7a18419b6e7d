// Tests how the load generator counts and checks replies, however the stream is split into chunks.
import { expect, test } from "bun:test";
import { type Expectations, ReplyCounter } from "../../../bench/generator/reply-counter.ts";

const REPLIES = [
  "+OK\r\n",
  "+-ERR\r\n",
  ":-12\r\n",
  "$-1\r\n",
  "*-1\r\n",
  "*0\r\n",
  "$0\r\n\r\n",
  "$16\r\n-ERR a\r\n-ERR b\r\n\r\n",
  "*3\r\n$4\r\n-ERR\r\n*2\r\n:-1\r\n$-1\r\n*0\r\n",
  "%2\r\n+a\r\n~1\r\n,-1.5\r\n+b\r\n_\r\n",
  ">2\r\n=8\r\ntxt:-ERR\r\n#t\r\n",
];

/** Returns one function per chunk size. Each counts the replies in `text` with a new counter. */
function countersOf(text: string, expectations?: Expectations): (() => number)[] {
  return Array.from({ length: text.length }, (_, i) => () => {
    const counter = new ReplyCounter(expectations);
    let replies = 0;
    for (let at = 0; at < text.length; at += i + 1) {
      const chunk = text.slice(at, at + i + 1);
      // The generator's buffer has the bytes of earlier reads after the chunk.
      replies += counter.count(Buffer.from(`${chunk}\r\n-STALE\r\n`), chunk.length);
    }
    return replies;
  });
}

test("replies of every type are counted, including values that contain -ERR", () => {
  for (const count of countersOf(REPLIES.join(""))) expect(count()).toBe(REPLIES.length);
});

test.each(REPLIES)("%j is complete only with its last byte", (reply) => {
  for (const count of countersOf(reply.slice(0, -1))) expect(count()).toBe(0);
  for (const count of countersOf(reply)) expect(count()).toBe(1);
});

test.each([
  ["alone", "-OOM no room-1\r\n"],
  ["inside a pipeline", "+OK\r\n$1\r\nx\r\n-OOM no room-1\r\n+OK\r\n"],
  ["inside an array", "*2\r\n+OK\r\n-OOM no room-1\r\n"],
  ["as a bulk error", "!13\r\nOOM no room-1\r\n"],
])("an error %s throws with its whole text", (_, text) => {
  for (const count of countersOf(text)) expect(count).toThrow("unexpected reply: -OOM no room-1");
});

test("only the named errors are allowed", () => {
  const expectations = { allowedErrors: /^ERR unknown$/ };
  const allowed = "-ERR unknown\r\n".repeat(2);
  for (const count of countersOf(`${allowed}+OK\r\n`, expectations)) expect(count()).toBe(3);
  for (const count of countersOf(`${allowed}-ERR other\r\n`, expectations))
    expect(count).toThrow("-ERR other");
});

test("a negative integer can be rejected, but only as a whole reply", () => {
  const expectations = { rejectsNegativeIntegers: true };
  for (const count of countersOf(":5\r\n*1\r\n:-1\r\n$-1\r\n", expectations)) expect(count()).toBe(3);
  for (const count of countersOf(":5\r\n:-2\r\n", expectations))
    expect(count).toThrow("unexpected reply: :-2");
});

test("an exact reply is compared with every reply", () => {
  const reply = "+OK\r\n:1\r\n";
  for (const count of countersOf(reply.repeat(3), { reply })) expect(count()).toBe(6);
  for (const count of countersOf(`${reply}+OK\r\n:0\r\n`, { reply }))
    expect(count).toThrow("unexpected reply");
});
