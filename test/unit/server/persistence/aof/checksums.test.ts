// Tests the checksums of the AOF's increments: which damage stops the load, and which changes do not.
import { expect, test } from "bun:test";
import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { StartError } from "../../../../../src/io/serving/start-error.ts";
import type { Node } from "../../../../../src/server/node.ts";
import { fileScope } from "../../../../support/cleanup.ts";
import { logOf } from "../../../../support/copy/synthetic-aofs.ts";
import { bareNode, Peer } from "../../../../support/node.ts";

const scope = fileScope();

const pathOf = (node: Node): string => join(node.directory, "appendonlydir/appendonly.aof.1.incr.aof");
const read = (node: Node): string => readFileSync(pathOf(node), "latin1");

/** Writes each command as one batch. */
function write(node: Node, ...commands: readonly string[]): void {
  const peer = new Peer(node);
  for (const command of commands) {
    peer.submit(...command.split(" "));
    node.aof.finish();
  }
}

function nodeAfter(...commands: readonly string[]): Node {
  const node = bareNode(scope, { appendonly: "yes", save: "" });
  node.aof.begin();
  write(node, ...commands);
  return node;
}

/** Loads the AOF with this increment, and returns the values of `a`, `b` and `c`. */
function reload(node: Node, content = read(node)): string {
  writeFileSync(pathOf(node), content, "latin1");
  node.layers.persistence.databases.reloadAof();
  const lines = new Peer(node).ask("MGET", "a", "b", "c").split("\r\n");
  return lines.filter((line) => /^\w/.test(line)).join(" ");
}

test("each batch ends with the CRC-32 of its bytes", () => {
  const node = nodeAfter("SET a 1", `SET b ${"x".repeat(300_000)}`, "DEL a");
  const [head, first, ...rest] = read(node).split(/#CRC:(.{8})\r\n/);
  expect([head, first, rest.length]).toEqual([expect.stringMatching(/^#TS:\d+\r\n$/), "--------", 7]);
  for (let i = 0; i < 6; i += 2)
    expect(rest[i + 1]).toBe(crc32(Buffer.from(rest[i]!, "latin1")).toString(16).padStart(8, "0"));
});

test("no flipped bit changes the data that loads", () => {
  const node = nodeAfter("SET a first", "MSET b second", "SET c 0123456789");
  const intact = read(node);
  for (let at = 0; at < intact.length; at++)
    for (let bit = 1; bit < 256; bit *= 2) {
      const flipped = String.fromCharCode(intact.charCodeAt(at) ^ bit);
      const damaged = intact.slice(0, at) + flipped + intact.slice(at + 1);
      try {
        expect([at, bit, reload(node, damaged)]).toEqual([at, bit, "first second 0123456789"]);
      } catch (error) {
        if (!(error instanceof StartError)) throw error;
        expect(read(node)).toBe(damaged);
      }
    }
});

test("a zeroed sector inside a value stops the load, and the error names the batch", () => {
  const node = nodeAfter("SET a 1", `SET b ${"x".repeat(300_000)}`, "SET c 3");
  const intact = read(node);
  const batchAt = [...intact.matchAll(/#CRC:.{8}\r\n/g)].map((line) => line.index + line[0].length)[1];
  const damaged = intact.slice(0, 4096) + "\0".repeat(512) + intact.slice(4608);
  expect(() => reload(node, damaged)).toThrow(`${pathOf(node)}, at byte ${batchAt}: the checksum`);
  expect(read(node)).toBe(damaged);
});

test("a file that is cut anywhere loads its complete commands, and again after more writes", () => {
  const node = nodeAfter("SET a 1", "SET b 2");
  const intact = read(node);
  const ends = ["a\r\n$1\r\n1\r\n", "b\r\n$1\r\n2\r\n"].map((end) => intact.indexOf(end) + end.length);
  for (let length = 0; length <= intact.length; length++)
    for (const zeros of ["", "\0".repeat(100)]) {
      const kept = ["1", "2"].filter((_, i) => ends[i]! <= length);
      expect(reload(node, intact.slice(0, length) + zeros)).toBe(kept.join(" "));
      write(node, "SET c 3");
      expect(reload(node)).toBe([...kept, "3"].join(" "));
    }
});

test("another program may append commands without checksums, and later batches are verified", () => {
  const node = nodeAfter("SET a 1");
  appendFileSync(pathOf(node), logOf("SELECT 0; SET b 2"));
  expect(reload(node)).toBe("1 2");
  write(node, "SET c third");
  expect(reload(node)).toBe("1 2 third");
  expect(() => reload(node, read(node).replace("third", "THIRD"))).toThrow("checksum");
});

test("a FLUSHALL can be deleted by hand, with the step that the error names", () => {
  const node = nodeAfter("SET a 1", "FLUSHALL", "SET b 2");
  const edited = read(node).replace("*1\r\n$8\r\nFLUSHALL\r\n", "");
  const line = edited.match(/#CRC:.{8}/g)![2]!;
  expect(() => reload(node, edited)).toThrow(`replace the line ${line} with #CRC:--------`);
  expect(reload(node, edited.replace(line, "#CRC:--------"))).toBe("1 2");
});
