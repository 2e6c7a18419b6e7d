// Indents JSON. Only whitespace changes, whereas parsing and printing would round large numbers, turn `1.0` into
// `1`, reorder numeric keys and drop repeated ones.

const TOKENS = /"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s"{}[\],:]+/g;
const INDENT = "  ";

/** Returns undefined if the text is not valid JSON, or has more than `maxDepth` levels. */
export function formatJson(text: string, maxDepth: number): string | undefined {
  if (!isJson(text)) return undefined;
  let formatted = "";
  let depth = 0;
  for (const [token] of text.matchAll(TOKENS)) {
    if (token === "{" || token === "[") formatted += `${token}\n${INDENT.repeat(++depth)}`;
    else if (token === "}" || token === "]") formatted += `\n${INDENT.repeat(--depth)}${token}`;
    else if (token === ",") formatted += `,\n${INDENT.repeat(depth)}`;
    else if (token === ":") formatted += ": ";
    else formatted += token.startsWith('"') ? token : token.replace(/\s+/, "");
    if (depth > maxDepth) return undefined;
  }
  return formatted;
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
