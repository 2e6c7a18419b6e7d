// The syntax of `proc-title-template`.
const TITLE_VARIABLES = [
  "title",
  "listen-addr",
  "server-mode",
  "port",
  "tls-port",
  "unixsocket",
  "config-file",
] as const;
export type TitleVariable = (typeof TITLE_VARIABLES)[number];

export const PLACEHOLDERS = /\{(?:\{|([^}]*)\}?)/g;

export const isVariable = (name: string): name is TitleVariable =>
  TITLE_VARIABLES.some((each) => each === name);

/** Returns an error message if the template is invalid. */
export function validateTitleTemplate(template: string): string | undefined {
  const isKnown = ([mark, name = ""]: RegExpExecArray): boolean =>
    mark === "{{" || (mark.endsWith("}") && isVariable(name));
  const isBlank = template.replaceAll(/\{(title|unixsocket)\}/g, "").trim() === ""; // the same test as in redis-server
  return !isBlank && [...template.matchAll(PLACEHOLDERS)].every(isKnown)
    ? undefined
    : "template format is invalid or contains unknown variables";
}
