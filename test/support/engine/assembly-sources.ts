// Parses the sources of the engine (the WebAssembly module in assembly/) with the AssemblyScript parser.
// Tests use the syntax trees to enforce coding rules.
import { dirname, join } from "node:path";
import { readFileSync } from "node:fs";
import { ROOT } from "../servers.ts";
import { sourcesBelow } from "../sources.ts";

/** A syntax tree node. Its other fields depend on `kind`. */
export interface SyntaxNode {
  readonly kind: number;
  readonly range: { readonly start: number; readonly end: number; readonly source: SourceFile };
  readonly [field: string]: unknown;
}

export interface SourceFile {
  readonly text: string;
  readonly normalizedPath: string;
  readonly statements: readonly SyntaxNode[];
}

interface Compiler {
  readonly NodeKind: Readonly<Record<string, number>>;
  newOptions(): unknown;
  newProgram(options: unknown): { readonly sources: readonly SourceFile[] };
  parse(program: unknown, text: string, path: string, isEntry: boolean): void;
}

/** A function or a static method. `name` is the name used in calls, such as `resize` or `Entry.key`. */
export interface SourceFunction {
  readonly name: string;
  readonly returns: string;
  /** The parameter types. */
  readonly takes: readonly string[];
  readonly body: SyntaxNode;
}

// The cast to string makes TypeScript ignore the package's type declarations. Those declarations describe the
// compiler's own sources and do not type-check in this project.
const compiler = (await import("assemblyscript" as string)) as Compiler;

export const KIND = compiler.NodeKind;

/** Parses every source file under a project folder. */
export function parseSources(folder: string): readonly SourceFile[] {
  const program = compiler.newProgram(compiler.newOptions());
  for (const file of sourcesBelow(folder))
    compiler.parse(program, readFileSync(`${ROOT}${file}`, "utf8"), file, true);
  return program.sources.filter(({ normalizedPath }) => normalizedPath.startsWith(`${folder}/`));
}

export function functionsOf({ statements }: SourceFile): SourceFunction[] {
  return statements.flatMap((statement) => {
    if (statement.kind === KIND["FunctionDeclaration"]) return functionAt(statement, "");
    if (statement.kind !== KIND["ClassDeclaration"]) return [];
    const prefix = `${textOf(statement["name"] as SyntaxNode)}.`;
    const members = statement["members"] as readonly SyntaxNode[];
    return members.flatMap((member) =>
      member.kind === KIND["MethodDeclaration"] ? functionAt(member, prefix) : [],
    );
  });
}

function functionAt(node: SyntaxNode, prefix: string): SourceFunction[] {
  const body = node["body"];
  if (!isNode(body)) return []; // a declaration without a body
  const signature = node["signature"] as SyntaxNode;
  const returns = textOf(signature["returnType"] as SyntaxNode);
  const parameters = signature["parameters"] as readonly SyntaxNode[];
  const takes = parameters.map((parameter) => textOf(parameter["type"] as SyntaxNode));
  return [{ name: prefix + textOf(node["name"] as SyntaxNode), returns, takes, body }];
}

/** Visits a node and all its descendants in source order. */
export function visit(
  node: SyntaxNode,
  visitor: (node: SyntaxNode, parent: SyntaxNode | undefined) => void,
  parent?: SyntaxNode,
): void {
  visitor(node, parent);
  const children = Object.entries(node)
    .filter(([field]) => field !== "range")
    .flatMap(([, value]) => (Array.isArray(value) ? (value as unknown[]) : [value]))
    .filter(isNode);
  for (const child of children.toSorted((a, b) => a.range.start - b.range.start)) visit(child, visitor, node);
}

function isNode(value: unknown): value is SyntaxNode {
  return typeof value === "object" && value !== null && "kind" in value && "range" in value;
}

/**
 * Returns the module from which a file imports `name`, such as `assembly/heap`. Returns undefined if the name
 * is not imported.
 */
export function originOf(name: string, { text, normalizedPath }: SourceFile): string | undefined {
  const imports = text.matchAll(/import \{([^}]*)\} from "([^"]+)"/g);
  for (const [, names = "", from = ""] of imports)
    if (names.split(",").some((word) => word.trim() === name)) return join(dirname(normalizedPath), from);
  return undefined;
}

export function textOf({ range }: SyntaxNode): string {
  return range.source.text.slice(range.start, range.end);
}

/** Returns a node's file and line, such as `assembly/heap/heap.ts:12`. */
export function locationOf({ range }: SyntaxNode): string {
  const line = range.source.text.slice(0, range.start).split("\n").length;
  return `${range.source.normalizedPath}:${line}`;
}
