// Joins the files of src/embed/api/ into one text, for the package's type declarations and the API reference.
import { readFileSync } from "node:fs";

const INDEX = new URL("../embed/api.ts", import.meta.url);

/** Returns the library's declarations in the order of api.ts, without imports. */
export function libraryDeclarations(): string {
  const paths = readFileSync(INDEX, "utf8").matchAll(/^export type \* from "(.+)";$/gm);
  const texts = Array.from(paths, ([, path]) => readFileSync(new URL(path!, INDEX), "utf8"));
  // A file's header and imports precede its first docstring.
  const declarations = texts.map((text) => text.slice(text.indexOf("/**")));
  return ['/// <reference lib="esnext.disposable" />\n', ...declarations].join("\n");
}
