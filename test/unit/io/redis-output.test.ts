// Tests how the guard of intercepted addresses distinguishes Redis requests from other protocols.
import { expect, test } from "bun:test";
import { commandTable } from "../../../src/commands/families.ts";
import { examineOutput } from "../../../src/io/intercept/redis-output.ts";

function examineByteByByte(output: string): boolean | string {
  let result: boolean | string = "";
  for (const byte of output) if (typeof result === "string") result = examineOutput(result + byte);
  return result;
}

test("every write command is recognized inline", () => {
  const writes = commandTable.rows.filter(({ command }) => command.flags?.includes("write"));
  const lines = writes.map(({ fullName }) => `${fullName.replace("|", " ")} key value\r\n`);
  expect(lines.length).toBeGreaterThan(150);
  expect(lines.filter((line) => examineOutput(line) !== true)).toEqual([]);
});

test.each([
  "*1\r\n$4\r\nPING\r\n",
  "FLUSHALL\r\n",
  "flushall\n",
  '  "FLUSHALL"\r\n',
  "\r\nAUTH user password\r\nGET key\r\nDBSIZE\r\nFLUSHALL\r\n",
  `ECHO ${"x".repeat(1000)}\r\n*1\r\n`,
  'SET key {"a":1}\r\n',
  "INCR key\r\n",
  "EVAL script 0\r\n",
])("the Redis output %# is recognized", (output) => {
  expect([examineOutput(output), examineByteByByte(output)]).toEqual([true, true]);
});

test.each([
  "GET / HTTP/1.1\r\n\r\nDEL key\r\n",
  "COPY /a HTTP/1.1\r\n",
  "get key\r\nset key 0 0 7\r\nDEL key\r\n",
  "add key 0 0 7\r\nDEL key\r\n",
  "incr key 1\r\n",
  'CONNECT {"verbose":false}\r\nPUB subject 7\r\nDEL key\r\n',
  "EHLO host\r\nMAIL FROM:<a@b>\r\nDATA\r\nSubject: a\r\n\r\nSet your password\r\n",
  "\0\0\0\b",
])("the output %j of another protocol passes", (output) => {
  expect([examineOutput(output), examineByteByByte(output)]).toEqual([false, false]);
});
