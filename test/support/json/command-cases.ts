// Table tests of JSON commands. Each case sends one request to a fresh document under the key "k".
import { expect, test } from "bun:test";
import type { Checks } from "../../../src/engine/checked.ts";
import { InProcess } from "../engine/inprocess.ts";
import { type Argument, type Plain, plain } from "../resp.ts";

/** A document is JSON text, or null for a missing key. The request has no `JSON.` and is split at spaces. */
export type CommandCase = readonly [
  before: string | null,
  request: string,
  reply: Plain,
  after?: string | null,
];

export class JsonEngine extends InProcess {
  readonly checks = this.memory.wasm as typeof this.memory.wasm & Checks;

  call(...args: readonly Argument[]): Plain {
    return plain(this.run(...args).reply.value);
  }

  /** Replaces the key "k". */
  store(document: string | null): void {
    this.must("DEL", "k");
    if (document !== null) this.must("JSON.SET", "k", "$", document);
  }

  /** Returns the text of the key "k", after checking its invariants. */
  stored(): Plain {
    const { ptr, length } = this.keys.copyIn(Buffer.from("k"));
    this.checks.checkKey(ptr, length);
    return this.call("JSON.GET", "k");
  }
}

export const wordsOf = (request: string): string[] => `JSON.${request}`.split(" ");

/** Declares a test for each case. Without `after`, the request must neither change the document nor be propagated. */
export function testCases(engine: JsonEngine, cases: readonly CommandCase[]): void {
  for (const [before, request, reply, after] of cases) {
    test(`${request} on ${before ?? "a missing key"}`, () => {
      engine.store(before);
      const result = engine.run(...wordsOf(request));
      expect(plain(result.reply.value)).toEqual(reply);
      expect(engine.stored()).toBe(after === undefined ? before : after);
      expect(result.records).toEqual(after === undefined ? [] : [wordsOf(request)]);
    });
  }
}

export const nested = (depth: number, leaf = ""): string => `${"[".repeat(depth)}${leaf}${"]".repeat(depth)}`;
export const repeated = (item: string, count: number): string => `[${Array(count).fill(item).join()}]`;

/** Returns an object with the members `m0` to `m<count - 1>`. */
export const objectOf = (count: number, value: string): string =>
  `{${Array.from({ length: count }, (_, i) => `"m${i}":${value}`).join()}}`;
