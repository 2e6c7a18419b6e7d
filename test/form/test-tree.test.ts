// Checks that no test discards a reply that may be an error. See support/unexpected.ts.
import { parseSync } from "@swc/core";
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { ROOT } from "../support/servers.ts";
import { sourcesBelow } from "../support/sources.ts";

/** A node of swc's syntax tree. Only the fields that this file reads are declared. */
interface Syntax {
  readonly type?: string;
  readonly value?: string;
  readonly span: { readonly start: number };
  readonly expression?: Syntax;
  readonly argument?: Syntax;
  readonly body?: Syntax;
  readonly callee?: Syntax;
  readonly property?: Syntax;
  readonly arguments?: readonly Syntax[];
  readonly elements?: readonly Syntax[];
  readonly spread?: unknown;
}

/** Returns the name of a called public method, or "". */
const methodOf = ({ callee }: Syntax) =>
  callee?.property?.type === "Identifier" ? callee.property.value! : "";

/** Returns the calls whose results are lost if the value of `node` is, as in `await Promise.all(list.map(…))`. */
function callsBehind(node: Syntax | undefined): Syntax[] {
  if (node?.type === "AwaitExpression") return callsBehind(node.argument);
  if (node?.type === "ArrowFunctionExpression") return callsBehind(node.body);
  if (node?.type === "ArrayExpression") return node.elements!.flatMap((item) => callsBehind(item.expression));
  if (node?.type !== "CallExpression") return [];
  if (!["all", "map", "forEach"].includes(methodOf(node))) return [node];
  return callsBehind(node.arguments![0]?.expression);
}

/** True for the client methods that return an error reply like any other reply. */
function mayReturnError(call: Syntax, isAwaited: boolean, file: string): boolean {
  const [first] = call.arguments!;
  // A method that takes a callback does not return the reply.
  if (call.arguments!.some(({ expression }) => expression?.type === "ArrowFunctionExpression")) return false;
  switch (methodOf(call)) {
    case "ask":
    case "pipeline":
    case "chunk":
      return true;
    case "reply":
      return isAwaited;
    case "call":
      return file.startsWith("test/sim/");
    case "run":
      return !isAwaited && (first?.expression?.type === "StringLiteral" || Boolean(first?.spread));
    default:
      return false;
  }
}

/** Returns the lines of a file that discard a reply. `void` marks a reply that is ignored on purpose. */
function discardedReplies(file: string, source: string): string[] {
  if (!/\.(ask|pipeline|chunk|reply|call|run)\(/.test(source)) return [];
  // The leading semicolon makes the tree begin at the first byte.
  const tree = parseSync(`;${source}`, { syntax: "typescript" });
  const found: string[] = [];
  const visit = (node: Syntax): void => {
    if (node.type === "ExpressionStatement") {
      const isAwaited = node.expression!.type === "AwaitExpression";
      for (const call of callsBehind(node.expression).filter((each) =>
        mayReturnError(each, isAwaited, file),
      )) {
        const before = Buffer.from(source).subarray(0, call.span.start - tree.span.start);
        found.push(`${file}:${before.toString().split("\n").length}`);
      }
    }
    for (const child of Object.values(node))
      if (typeof child === "object" && child && child !== node.span) visit(child);
  };
  visit(tree as unknown as Syntax);
  return found;
}

test("a discarded reply is found", () => {
  const lines = [
    'await client.ask("SET", "k", "v");',
    'await Promise.all(clients.map((client) => client.reply("PING")));',
    'engine.run("SET", "k", "v");',
    'await client.must("SET", "k", "v");',
    'void (await client.ask("BGSAVE"));',
    'expect(await client.ask("GET", "k")).toBe("v");',
  ];
  expect(discardedReplies("sample", lines.join("\n"))).toEqual(["sample:1", "sample:2", "sample:3"]);
});

test("no test discards a reply that may be an error", () => {
  const files = sourcesBelow("test");
  expect(files.length).toBeGreaterThan(500);
  expect(files.flatMap((file) => discardedReplies(file, readFileSync(ROOT + file, "utf8")))).toEqual([]);
});
