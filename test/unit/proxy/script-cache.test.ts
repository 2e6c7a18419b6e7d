import { expect, test } from "bun:test";
import { bytesOf } from "../../../src/base/byte-text.ts";
import type { Row } from "../../../src/commands/table.ts";
import { Args } from "../../../src/engine/args.ts";
import type { Log } from "../../../src/io/serving/log.ts";
import type { ShardLink } from "../../../src/proxy/upstream/link.ts";
import { deliverReply, type ReplyReceiver } from "../../../src/proxy/upstream/reply-collector.ts";
import { ScriptCache } from "../../../src/proxy/upstream/script-cache.ts";

const destination = {};

function fakeLink() {
  const receivers: ReplyReceiver[] = [];
  const send = (receiver: ReplyReceiver) => receivers.push(receiver);
  return Object.assign({} as ShardLink, { destination, nextConnection: 1, receivers, send });
}

function evaluate(cache: ScriptCache, source: string): string {
  cache.observe({ fullName: "eval" } as Row, Args.of(["EVAL", source, "0"].map((word) => bytesOf(word))));
  return Bun.SHA1.hash(source, "hex");
}

test("a script is loaded again after a late SCRIPT FLUSH", () => {
  const cache = new ScriptCache({} as Log);
  const [slow, link] = [fakeLink(), fakeLink()];
  cache.flushOn(slow, bytesOf("SCRIPT FLUSH\r\n"));
  const names = [evaluate(cache, "return 1")];
  cache.loadOn(link, names);
  deliverReply(slow.receivers[0]!, bytesOf("+OK\r\n"));
  cache.loadOn(link, names);
  cache.loadOn(link, names);
  expect(link.receivers).toHaveLength(2);
});

test("the cache warns when it drops scripts, and keeps those in use", () => {
  const warnings: string[] = [];
  const cache = new ScriptCache({ warn: (text: string): void => void warnings.push(text) } as Log);
  const names = [evaluate(cache, "return 1")];
  cache.loadOn(fakeLink(), names);
  const generate = (n: number) => evaluate(cache, `return ${n}`.padEnd(4 << 20));
  for (let n = 0; n < 8; n++) generate(n);
  expect(warnings).toEqual([]);
  generate(8);
  expect(warnings).toEqual([expect.stringContaining("The script cache is full")]);
  const link = fakeLink();
  cache.loadOn(link, names);
  expect(link.receivers).toHaveLength(1);
});
