// Checks the engine's source code for ignored return values and stale pointers.
//
// The engine has no exceptions, so a return value is the only way to learn that an allocation failed or that
// a value moved. Ignoring it can corrupt another key's memory. Where failure is impossible, the caller wraps
// the call in `assert(…)`, which the debug engine checks.
import { expect, test } from "bun:test";
import {
  KIND,
  type SourceFunction,
  type SyntaxNode,
  functionsOf,
  originOf,
  parseSources,
  locationOf,
  textOf,
  visit,
} from "../../support/engine/assembly-sources.ts";

/** Functions whose return value may be ignored, grouped by reason. */
const IGNORABLE_RESULTS = new Set([
  // These functions return the next write position.
  "writeElement",
  "writeInteger",
  "writePair",
  "replaceBytes",
  "render",
  "Container.init",
  "StringNode.init",
  // These functions cannot fail, and return what they have written or replaced.
  "Source.init",
  "Text.write",
  "exchange",
  // This function returns its argument.
  "UndoLog.end",
  // This function cannot fail, and returns the size that it has written.
  "appendElement",
  // This function cannot fail. Its result matters only to a caller that uses the entry again.
  "keepSmaller",
  // These functions are called for a side effect, such as recording an insertion position or deleting an
  // expired key.
  "find",
  "lookup",
  "lookupWrite",
  "searchMember",
  "findName",
  "findGroup",
  "findConsumer",
  "findId",
  "seekId",
  "seekWeight",
  "endCell",
  "parseDouble",
  "parseBound",
  // A budget stays exceeded, so a later call returns the refusal.
  "Budget.spend",
  "Budget.charge",
  // A query stays failed after it has run out of memory, and an operand without a word takes no part in a slop.
  "addOperand",
  // The caller of this function knows that the iteration has not ended.
  "nextCell",
  // These functions are best effort: work that is skipped for lack of memory is retried later.
  "merge",
  "releaseWaiting",
  "recordExpired",
  "removeExpired",
  "record",
  "Sample.add",
  "releaseElements",
  "unpack",
  // This function returns whether there was anything to remove.
  "dropReferences",
  // This function returns how far the following bytes moved.
  "changeInteger",
  // These functions return the number of keys removed.
  "retireSlot",
  "retireDatabase",
]);

const files = parseSources("assembly");
const functions = new Map<string, SourceFunction[]>();
for (const file of files)
  for (const found of functionsOf(file))
    functions.set(found.name, [...(functions.get(found.name) ?? []), found]);

/** Resolves a call to an engine function that is declared in, or imported into, the calling file. */
function resolveCallee(call: SyntaxNode): SourceFunction | undefined {
  const name = textOf(call["expression"] as SyntaxNode);
  const { source } = call.range;
  const origin = originOf(name.split(".")[0]!, source) ?? source.normalizedPath.replace(/\.ts$/, "");
  return functions.get(name)?.find(({ body }) => body.range.source.normalizedPath === `${origin}.ts`);
}

function isCall(node: unknown): node is SyntaxNode {
  return (node as SyntaxNode).kind === KIND["Call"];
}

/** True for the expression that is the whole body of an arrow function with a result. */
function isReturned(node: SyntaxNode, parent: SyntaxNode | undefined): boolean {
  if (parent?.["body"] !== node || parent.kind !== KIND["FunctionDeclaration"]) return false;
  return textOf((parent["signature"] as SyntaxNode)["returnType"] as SyntaxNode) !== "void";
}

test("no return value of an engine function is ignored", () => {
  const dropped: string[] = [];
  for (const { statements } of files)
    for (const statement of statements)
      visit(statement, (node, parent) => {
        if (node.kind !== KIND["Expression"] || !isCall(node["expression"])) return;
        if (isReturned(node, parent)) return;
        const called = resolveCallee(node["expression"]);
        if (called === undefined || called.returns === "void" || IGNORABLE_RESULTS.has(called.name)) return;
        dropped.push(`${locationOf(node)} ${textOf(node)} returns ${called.returns}`);
      });
  expect(dropped).toEqual([]);
});

test("a function that returns another function's NewAddress declares NewAddress as its return type", () => {
  const undeclared: string[] = [];
  for (const { name, returns, body } of [...functions.values()].flat())
    visit(body, (node) => {
      if (node.kind !== KIND["Return"] || returns !== "usize") return;
      visit(node, (inner, parent) => {
        if (parent?.kind === KIND["Call"] || !isCall(inner)) return;
        if (resolveCallee(inner)?.returns === "NewAddress")
          undeclared.push(`${locationOf(node)} ${name}: ${textOf(node)}`);
      });
    });
  expect(undeclared).toEqual([]);
});

test("a pointer is not used after a call that may have moved its value", () => {
  const stale: string[] = [];
  for (const { body } of [...functions.values()].flat()) stale.push(...staleUses(body));
  expect(stale).toEqual([]);
});

/**
 * Finds variables that are passed to a call that may move the value they point to (a function that returns
 * `NewAddress`). Returns the later uses of those variables, up to their next assignment.
 */
function staleUses(body: SyntaxNode): string[] {
  const uses: string[] = [];
  const parents = new Map<SyntaxNode, SyntaxNode>();
  const moved = new Map<string, SyntaxNode>();
  visit(body, (node, parent) => {
    if (parent !== undefined) parents.set(node, parent);
    const callee = isCall(node) ? resolveCallee(node) : undefined;
    // A function that takes no pointer returns a new value.
    if (callee?.returns === "NewAddress" && callee.takes.includes("usize")) {
      const index = callee.takes.indexOf("usize");
      const name = textOf((node["args"] as readonly SyntaxNode[])[index]!);
      if (!(isAssignment(parent) && textOf(parent["left"] as SyntaxNode) === name)) moved.set(name, node);
    }
    if (node.kind !== KIND["Identifier"]) return;
    const call = moved.get(textOf(node));
    if (call === undefined || node.range.start < call.range.end || isUnreachableFrom(call, node, parents))
      return;
    if (isAssignment(parent) && parent["left"] === node) moved.delete(textOf(node));
    else uses.push(`${locationOf(node)} ${textOf(node)} after ${textOf(call)}`);
  });
  return uses;
}

function isAssignment(node: SyntaxNode | undefined): node is SyntaxNode {
  return node !== undefined && node.kind === KIND["Binary"] && / = /.test(textOf(node));
}

/**
 * Returns true if control cannot flow from the call to the use: the two are in different branches, or the
 * call's branch ends with `return`.
 */
function isUnreachableFrom(
  call: SyntaxNode,
  use: SyntaxNode,
  parents: ReadonlyMap<SyntaxNode, SyntaxNode>,
): boolean {
  let branch = call;
  for (let ancestor = parents.get(branch); ancestor !== undefined; ancestor = parents.get(branch)) {
    const isFork = ancestor.kind === KIND["If"] || ancestor.kind === KIND["Ternary"];
    const isWithin = use.range.start < ancestor.range.end;
    if (isFork && ancestor["condition"] !== branch) {
      if (isWithin ? use.range.start >= branch.range.end : endsWithReturn(branch)) return true;
    }
    if (isWithin) return false;
    branch = ancestor;
  }
  return false;
}

function endsWithReturn(branch: SyntaxNode): boolean {
  const statements =
    branch.kind === KIND["Block"] ? (branch["statements"] as readonly SyntaxNode[]) : [branch];
  return statements.at(-1)?.kind === KIND["Return"];
}
