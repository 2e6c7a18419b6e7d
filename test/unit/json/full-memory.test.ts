// Large JSON documents in an engine whose memory is full or fragmented.
import "../../support/debug-engine.ts";
import { expect, test } from "bun:test";
import { InProcess } from "../../support/engine/inprocess.ts";
import { jsonForm, loadFile } from "../../support/rdb/module-forms.ts";
import { plain } from "../../support/resp.ts";

const MIB = 2 ** 20;
const FILLER = "v".repeat(120_000);

function smallEngine(): InProcess {
  const engine = new InProcess({ limitBytes: 16 * MIB });
  engine.memory.ceiling.set(16 * MIB, MIB);
  return engine;
}

/** Adds strings until the data reaches the reserve, and returns their keys. */
function fill(engine: InProcess): string[] {
  const keys: string[] = [];
  while (engine.memory.ceiling.headroomBytes > FILLER.length) {
    keys.push(`{k}${keys.length}`);
    engine.must("SET", keys.at(-1)!, FILLER);
  }
  return keys;
}

test("a full node compacts a document that is rewritten", () => {
  const engine = smallEngine();
  const usage = () => plain(engine.must("MEMORY", "USAGE", "k").reply.value) as number;
  const part = JSON.stringify(["p".repeat(30_000)]);
  const rewrite = (times: number) => {
    for (let i = 0; i < times; i++) engine.must("JSON.SET", "k", "$[1]", part);
  };
  engine.must("JSON.SET", "k", "$", "[]");
  for (let i = 0; i < 40; i++) engine.must("JSON.ARRAPPEND", "k", "$", part);
  const compactBytes = usage();
  rewrite(10); // the block has its largest size just before a compaction
  fill(engine);
  engine.memory.ceiling.whileAdding(() => rewrite(60));
  expect(usage()).toBeLessThan(1.6 * compactBytes);
});

test("a file's document loads into fragmented memory", () => {
  const engine = smallEngine();
  // The largest gap has room for twice the text, so only the document's cells need a compaction.
  engine.must("DEL", ...fill(engine).filter((_, i) => i % 2 === 0 || i < 14));
  const items = 300_000;
  loadFile(engine, jsonForm(3, `[${"0,".repeat(items - 1)}0]`), 65_536);
  expect(plain(engine.must("JSON.ARRLEN", "k").reply.value)).toBe(items);
});
