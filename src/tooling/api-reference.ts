// Generates the body of docs/developers/api.md from the text of declarations.ts. No TypeScript parser is
// needed: that text contains only declarations, each has a docstring, and the formatter keeps their indentation
// uniform. The text is simply split at the docstrings.
import { markdownTable } from "./markdown-table.ts";

interface Declaration {
  /** The docstring as Markdown. */
  readonly doc: string;
  /** The source text up to the next declaration. */
  readonly code: string;
}

/** Splits source text at the docstrings that start in the first column. */
function parseDeclarations(source: string): Declaration[] {
  return source
    .split(/^\/\*\*/m)
    .slice(1)
    .map((text) => {
      const end = text.indexOf("*/");
      const lines = text.slice(0, end).replaceAll(/^ \* ?/gm, "");
      const doc = lines
        .trim()
        .replaceAll(/(?<!\n)\n(?![\n-]) */g, " ")
        .replace(/(?<!\n)\n-/, "\n\n-");
      return {
        doc,
        code: text
          .slice(end + 2)
          .trim()
          .replace(/^export (declare )?/, ""),
      };
    });
}

const codeBlock = (code: string): string => "```ts\n" + code + "\n```\n";

/** Matches a property's name, and its type or constant value. */
const PROPERTY = /^(?:override )?readonly (\w+\??)(?::| =) (.*?)(?: \| undefined(?<=\?:.*))?;$/;

/** Returns the name of a property, or the name of a method followed by `()`. */
const nameOf = (code: string): string =>
  /^(?:override )?readonly (\w+\??)/.exec(code)?.[1] ?? `${code.split(/[(<?]/)[0]}()`;

function renderMembers(owner: string, members: readonly Declaration[]): string[] {
  const rows = members.flatMap(({ doc, code }) => {
    const [, name, type] = PROPERTY.exec(code) ?? [];
    return name === undefined ? [] : [[`\`${name}\``, `\`${type}\``, doc]];
  });
  const methods = members
    .filter(({ code }) => !PROPERTY.test(code))
    .map(
      ({ doc, code }) =>
        `#### \`${owner}${code.startsWith("[") ? "" : "."}${nameOf(code)}\`\n\n${codeBlock(code)}\n${doc}\n`,
    );
  return rows.length === 0 ? methods : [markdownTable(["property", "type", "description"], rows), ...methods];
}

const membersOf = (code: string): Declaration[] =>
  parseDeclarations(code.slice(code.indexOf("{") + 1, -1).replaceAll(/^ {2}/gm, ""));

/** Returns a sentence that links to a parent and names its members. */
function renderParent(parent: string, all: readonly Declaration[]): string {
  const declaration = all.find(({ code }) => code.startsWith(`interface ${parent} `));
  if (declaration === undefined) return `Extends \`${parent}\`.`;
  const names = membersOf(declaration.code).map(({ code }) => nameOf(code));
  return `Extends [${parent}](#${parent.toLowerCase()}): ${Array.from(new Set(names), (name) => `\`${name}\``).join(", ")}.`;
}

function render({ doc, code }: Declaration, all: readonly Declaration[]): string {
  const [, kind, name] = /^(\w+) (\w+)/.exec(code)!;
  if (kind === "function" || kind === "type") return `### ${name}\n\n${codeBlock(code)}\n${doc}\n`;
  const parents = /^\w+ \w+ extends ([\w<>, ]+) \{/.exec(code)?.[1]?.split(", ") ?? [];
  const intro = `### ${name}\n\n${[doc, ...parents.map((parent) => renderParent(parent, all))].join(" ")}\n`;
  return [intro, ...renderMembers(name!, membersOf(code))].join("\n");
}

/** Returns the reference as Markdown. Table columns are not aligned. */
export function apiReference(source: string): string {
  const declarations = parseDeclarations(source);
  const section = (title: string, kind: RegExp): string =>
    [
      `## ${title}\n`,
      ...declarations.filter(({ code }) => kind.test(code)).map((each) => render(each, declarations)),
    ].join("\n");
  return [
    section("Functions", /^function /),
    section("Interfaces and classes", /^(interface|class) /),
    section("Type aliases", /^type /),
  ].join("\n");
}
