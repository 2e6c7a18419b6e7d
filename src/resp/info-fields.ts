// Formats and parses the text format of INFO and CLUSTER INFO: `field:value` lines under `# Section`
// headings. Names and values are latin1 strings with one character per byte (see byte-text.ts).

/** The value of a field such as `slave0:ip=10.0.0.1,port=6379`. */
export type Attributes = Readonly<Record<string, string | number>>;
export type Field = readonly [name: string, value: string | number | Attributes];
export type Section = readonly [name: string, fields: readonly Field[]];

/** Replaces the characters that would end a field's name or line, as Redis does. */
export const safeFieldName = (name: string): string => name.replace(/[#:\r\n]/g, "_");

/** Replaces line breaks, so that a value stays on one line. */
export const safeFieldValue = (value: string | number): string =>
  typeof value === "number" ? String(value) : value.replace(/[\r\n]/g, " ");

function renderValue(value: Field[1]): string {
  if (typeof value !== "object") return safeFieldValue(value);
  return Object.entries(value)
    .map(([name, each]) => `${name}=${safeFieldValue(each).replaceAll(",", "_")}`)
    .join(",");
}

/**
 * Formats fields as lines. Names and values are sanitized, so that they cannot inject a line, a field or an
 * attribute.
 */
export const renderFields = (fields: readonly Field[]): string =>
  fields.map(([name, value]) => `${safeFieldName(name)}:${renderValue(value)}\r\n`).join("");

export const renderSections = (sections: readonly Section[]): string =>
  sections.map(([name, fields]) => `# ${name}\r\n${renderFields(fields)}`).join("\r\n");

/** Parses another server's INFO or CLUSTER INFO reply. Lines that are not `field:value` are skipped. */
export function infoFields(text: string): ReadonlyMap<string, string> {
  const fields = new Map<string, string>();
  for (const line of text.split("\r\n")) {
    const colon = line.indexOf(":");
    if (colon > 0) fields.set(line.slice(0, colon), line.slice(colon + 1));
  }
  return fields;
}

/** Returns 0 if the field is missing. */
export const numberIn = (fields: ReadonlyMap<string, string> | undefined, name: string): number =>
  Number(fields?.get(name)) || 0;

/** Returns the databases other than 0 that a reply to INFO keyspace lists. */
export const otherDatabasesIn = (keyspace: string): number[] =>
  Array.from(keyspace.matchAll(/^db([1-9]\d*):/gm), ([, database]) => Number(database));

/** Returns the product and version in an INFO reply. slotmesh and Valkey also report a `redis_version`. */
export function serverIn(fields: ReadonlyMap<string, string>): string {
  const versionOf = (product: string): string | undefined => fields.get(`${product.toLowerCase()}_version`);
  const product = ["slotmesh", "Valkey", "Redis"].find(versionOf);
  return product === undefined ? "unknown" : `${product} ${versionOf(product)}`;
}
