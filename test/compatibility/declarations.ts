// Stores a release's type declarations, and turns them into a program that compiles only if the current declarations
// keep the promise: a program can still read, call and implement each exported type. A function may return a richer type.
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { CHECKOUT, type Release, RELEASES } from "./subject.ts";

/** The import specifiers of the package's entries. */
const ENTRIES: Readonly<Record<string, string>> = {
  index: "slotmesh",
  vitest: "slotmesh/vitest",
  intercept: "slotmesh/intercept",
};

const folderOf = (release: Release): string => join(import.meta.dir, release, "types");

/** Stores the declarations of a built checkout without their comments. */
export async function writeDeclarations(release: Release): Promise<void> {
  mkdirSync(folderOf(release), { recursive: true });
  for (const entry of Object.keys(ENTRIES)) {
    const file = `${CHECKOUT}/dist/${entry}.d.ts`;
    if (!existsSync(file)) continue;
    const code = readFileSync(file, "utf8").replaceAll(/\/\*\*.*?\*\/|^ *\/\/ [^\n]*/gms, "");
    writeFileSync(`${folderOf(release)}/${entry}.d.ts`, code.replaceAll(/^\s*\n/gm, ""));
  }
}

const DECLARATION = /^export ((?:declare )?(interface|type|class|function|const)) (\w+)(<\w+>)?/gm;

const HELPERS = `
type Assignable<From extends To, To> = From;
type ParametersOf<Member> = Member extends (...args: infer Args) => unknown ? Args : unknown;
`;

const HANDLES = new Set([
  "BreakableNode",
  "ClusterMember",
  "EmbeddedClock",
  "EmbeddedCluster",
  "EmbeddedSentinels",
  "EmbeddedServer",
]);

const isBefore = (release: Release, other: Release): boolean =>
  RELEASES.indexOf(release) < RELEASES.indexOf(other);

/**
 * Returns the type of the values that a program reads. Since c039e5f9, the slots of a migration may be pinned databases.
 * An earlier program can read `start` and `end` of each element, but cannot pass an element on as a SlotRange.
 */
function readType(release: Release, name: string): string {
  if (name !== "SlotMove" || !isBefore(release, "c039e5f9")) return name;
  const element = 'SlotMove["slots"][number]';
  return `Omit<SlotMove, "slots"> & { slots: { start: ${element}["start"]; end: ${element}["end"] }[] }`;
}

/**
 * Returns the type that a program's own implementation of an interface must satisfy. The handles gained required
 * members until c039e5f9, and e0e89448 made their arrays mutable. Programs of those releases rely on both changes, so
 * neither can be undone. Add no exception: a new member of a released interface must be optional.
 */
function implementedType(release: Release, name: string): string {
  if (!HANDLES.has(name) || !isBefore(release, "c039e5f9")) return name;
  const known = `Pick<${name}, keyof Released_${name}>`;
  return isBefore(release, "e0e89448") ? `Omit<${known}, "ports" | "nodes" | "sentinels">` : known;
}

/** Returns the pairs of types that must be assignable for one declaration. */
function checksOf(release: Release, kind: string, current: string): [from: string, to: string][] {
  const released = `Released_${current}`;
  if (kind === "function" || kind === "const" || kind === "class")
    return [[`typeof ${current}`, `typeof ${released}`]];
  if (current === "DirectiveName") return [[released, current]]; // a release may add directives
  if (kind === "type")
    return [
      [current, released],
      [released, current],
    ];
  // TypeScript compares the parameters of methods in both directions, so they need a check of their own.
  const parametersOf = (type: string): string =>
    `{ [Name in keyof ${released}]: ParametersOf<Required<${type}>[Name]> }`;
  return [
    [readType(release, current), released], // a program reads a value
    [released, implementedType(release, current)], // it creates a value
    [`keyof ${released}`, `keyof ${current}`], // it names an optional member
    [parametersOf(released), parametersOf(current)], // it calls a method
  ];
}

/**
 * Returns one program for each entry of the release, by file name. Each declaration is renamed, but the names inside it
 * refer to the current types, as they do in a user's program. An error therefore names the type that has changed.
 */
export function assignabilityPrograms(release: Release): Record<string, string> {
  const programs: Record<string, string> = {};
  for (const file of readdirSync(folderOf(release))) {
    const entry = basename(file, ".d.ts");
    const text = readFileSync(join(folderOf(release), file), "utf8");
    const declarations = [...text.matchAll(DECLARATION)];
    const checks = declarations.flatMap(([, , kind, name, parameter]) =>
      checksOf(release, kind!, parameter === undefined ? name! : `${name}<string>`),
    );
    programs[`${release}-${entry}.mts`] = [
      `import type { ${declarations.map((match) => match[3]).join(", ")} } from "${ENTRIES[entry]}";`,
      text
        .replaceAll(DECLARATION, "$1 Released_$3$4")
        .replaceAll(/(?<=^export type \{[^}]*\} from )"[^"]*"/gm, `"${ENTRIES[entry]}"`)
        .replaceAll('"./index.js"', '"slotmesh"'),
      HELPERS,
      ...checks.map(([from, to], i) => `type Check${i} = Assignable<${from}, ${to}>;`),
    ].join("\n");
  }
  return programs;
}
