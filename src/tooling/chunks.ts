// Converts a chunk of the bundler's output from an ES module to a function, which loader/loader.ts can compile
// synchronously and with a compile cache. Every statement stays on its line, for the source map.
import { type Identifier, type ImportDeclaration, parseSync, type Span } from "@swc/core";

/** The fields of a syntax node that are used here. */
interface SyntaxNode {
  readonly type?: string;
  readonly kind?: string;
  readonly span: Span;
  readonly value?: string;
  /** Distinguishes variables of the same name. The name of a property has none. */
  readonly ctxt?: number;
  readonly callee?: SyntaxNode;
  readonly arguments?: readonly { readonly expression: SyntaxNode }[];
}

/** In generated code, a call of this function on a dynamic import returns the module instead of a promise. */
export const SYNCHRONOUS = "$loader.chunk";

/** In generated code, each reference to a function with this prefix becomes a call of the function. */
export const ACCESSOR_PREFIX = "deferred$";

/** The places in which a variable is assigned. */
const TARGETS = new Set([
  "AssignmentExpression.left",
  "UpdateExpression.argument",
  "ForInStatement.left",
  "ForOfStatement.left",
]);

const variableOf = ({ value, ctxt }: SyntaxNode | (Identifier & { ctxt?: number })): string =>
  `${value}#${ctxt}`;

export class Chunk {
  readonly imports: ImportDeclaration[] = [];
  readonly #exports = new Map<string, Identifier>();
  readonly #exportLists: Span[] = [];
  readonly #dynamicImports: SyntaxNode[] = [];
  readonly #references: { readonly node: SyntaxNode; readonly place: string }[] = [];
  readonly #reassigned = new Set<string>();
  readonly #imported = new Set<string>();
  /** The parser's position of the first character. */
  readonly #origin: number;

  /** @param code in ASCII, because the parser counts bytes */
  constructor(
    readonly id: number,
    private readonly code: string,
  ) {
    const { body, span } = parseSync(`;${code}`, { syntax: "ecmascript", target: "esnext" });
    this.#origin = span.start + 1;
    for (const item of body) {
      if (item.type === "ImportDeclaration") {
        this.imports.push(item);
        for (const { local } of item.specifiers) this.#imported.add(variableOf(local));
      } else if (item.type === "ExportNamedDeclaration" && !item.source) {
        this.#exportLists.push(item.span);
        for (const each of item.specifiers)
          if (each.type === "ExportSpecifier")
            this.#exports.set((each.exported ?? each.orig).value, each.orig as Identifier);
      } else this.#visit(item as SyntaxNode, "", false);
    }
  }

  /** @param place the parent's type and field, such as `NewExpression.callee` */
  #visit(node: SyntaxNode, place: string, isInTarget: boolean): void {
    const isTarget = node.type !== "MemberExpression" && (isInTarget || TARGETS.has(place));
    if (node.type === "Identifier") {
      this.#references.push({ node, place });
      if (isTarget) this.#reassigned.add(variableOf(node));
      return;
    }
    if (/^Export.*Declaration$/.test(node.type ?? "") || node.kind === "import.meta")
      throw new Error(`cannot bundle ${this.code.slice(node.span.start - this.#origin).split("\n", 1)[0]}`);
    if (node.callee?.type === "Import") this.#dynamicImports.push(node);
    for (const [field, child] of Object.entries(node))
      if (typeof child === "object" && child !== null && field !== "span")
        this.#visit(child, Array.isArray(node) ? place : `${node.type}.${field}`, isTarget);
  }

  /** A re-export counts as mutable. */
  #isMutable(exported: string): boolean {
    const variable = variableOf(this.#exports.get(exported)!);
    return this.#reassigned.has(variable) || this.#imported.has(variable);
  }

  /**
   * Returns a function that takes the loader and returns the exports. Importers copy a constant. They read a
   * reassigned variable or an export of a built-in module at each use, as ES modules do.
   */
  toFunction(chunkAt: (path: string) => Chunk): string {
    const edits: [Span, string][] = this.#exportLists.map((span) => [span, ""]);
    const live = new Map<string, string>();
    const prologue = new Set<string>();
    for (const { source, specifiers, span } of this.imports) {
      edits.push([span, ""]);
      const chunk = source.value.startsWith(".") ? chunkAt(source.value) : undefined;
      const module = `$$${chunk?.id ?? source.value.replace(/\W/g, "_")}`;
      prologue.add(
        `var ${module} = $loader.${chunk ? `chunk(${chunk.id})` : `builtins["${source.value}"]`};`,
      );
      for (const each of specifiers) {
        const name = each.type === "ImportSpecifier" ? (each.imported ?? each.local).value : undefined;
        const declare = (value: string) => prologue.add(`var ${each.local.value} = ${value};`);
        if (each.type === "ImportDefaultSpecifier") declare(`${module}.default ?? ${module}`);
        else if (name === undefined) declare(module);
        else if (chunk && !chunk.#isMutable(name)) declare(`${module}.${name}`);
        else live.set(variableOf(each.local), `${module}.${name}`);
      }
    }
    for (const { node, place } of this.#references) {
      const isAccessor =
        node.value!.startsWith(ACCESSOR_PREFIX) && place !== "FunctionDeclaration.identifier";
      const read = isAccessor ? `(${node.value}())` : live.get(variableOf(node));
      const isShorthand = place === "ObjectExpression.properties";
      if (read !== undefined) edits.push([node.span, isShorthand ? `${node.value}: ${read}` : read]);
    }
    for (const call of this.#dynamicImports) {
      const { id } = chunkAt(call.arguments![0]!.expression.value!);
      const isSynchronous = this.code.endsWith(`${SYNCHRONOUS}(`, call.span.start - this.#origin);
      edits.push([call.span, isSynchronous ? `${id}` : `Promise.resolve(${id}).then($loader.chunk)`]);
    }
    for (const [name, { value }] of this.#exports)
      if (value.startsWith(ACCESSOR_PREFIX) && !name.startsWith(ACCESSOR_PREFIX))
        throw new Error(`cannot bundle ${name}: import it from its deferred module, without a re-export`);
    const exports = [...this.#exports].map(([name, local]) =>
      this.#isMutable(name)
        ? `get ${name}() { return ${live.get(variableOf(local)) ?? local.value}; }`
        : `${name}: ${local.value}`,
    );
    // The bundler's only default export is a CommonJS package.
    const body = this.#edited(edits).replace(/^export default (?=require_)/m, () => {
      exports.push("default: $$default");
      return "var $$default = ";
    });
    return `function ($loader) { "use strict"; ${[...prologue].join(" ")}\n${body}\nreturn { ${exports.join(", ")} }; }`;
  }

  #edited(edits: readonly [Span, string][]): string {
    let [result, at] = ["", 0];
    for (const [span, text] of edits.toSorted(([a], [b]) => a.start - b.start)) {
      const [start, end] = [span.start - this.#origin, span.end - this.#origin];
      result += this.code.slice(at, start) + text + this.code.slice(start, end).replace(/.+/g, "");
      at = end;
    }
    return result + this.code.slice(at);
  }
}
