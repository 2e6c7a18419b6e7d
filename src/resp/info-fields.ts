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

/** Formats a size for the `_human` fields, for example `1.50M`. */
export function humanBytes(bytes: number): string {
  if (bytes < 1024) return `${bytes}B`;
  let unit = 0;
  let size = bytes / 1024;
  while (size >= 1024 && unit < 4) {
    size /= 1024;
    unit++;
  }
  return `${size.toFixed(2)}${"KMGTP"[unit]}`;
}

function renderValue(value: Field[1]): string {
  if (typeof value !== "object") return safeFieldValue(value);
  return Object.entries(value)
    .map(([name, each]) => `${name}=${safeFieldValue(each).replaceAll(",", "_")}`)
    .join(",");
}

const renderField = (field: Field): string => `${safeFieldName(field[0])}:${renderValue(field[1])}\r\n`;

/**
 * Formats fields as lines. Names and values are sanitized, so that they cannot inject a line, a field or an
 * attribute.
 */
export const renderFields = (fields: readonly Field[]): string => fields.map(renderField).join("");

export const renderSections = (sections: readonly Section[]): string =>
  sections.map(([name, fields]) => `# ${name}\r\n${renderFields(fields)}`).join("\r\n");

/**
 * Like `renderFields`, for a list that is formatted often. It formats only the fields that differ from the last call,
 * so the caller must not modify a list or its attributes afterwards.
 */
export class FieldRenderer {
  #fields: readonly Field[] = [];
  readonly #lines: string[] = [];
  #text = "";

  render(fields: readonly Field[]): string {
    const previous = this.#fields;
    const lines = this.#lines;
    let hasChanged = fields.length !== previous.length;
    if (hasChanged) lines.length = fields.length;
    for (let i = 0; i < fields.length; i++) {
      const field = fields[i]!;
      const old = previous[i];
      if (old !== undefined && old[0] === field[0] && old[1] === field[1]) continue;
      lines[i] = renderField(field);
      hasChanged = true;
    }
    this.#fields = fields;
    if (hasChanged) this.#text = lines.join("");
    return this.#text;
  }
}

/** The fields of another server's reply to INFO or CLUSTER INFO. See client/info.ts for the requests. */
export type Info = ReadonlyMap<string, string>;

/**
 * Parses a reply to INFO or CLUSTER INFO. Lines that are not `field:value` are skipped. On Redis, the address that a
 * replica announces can contain further lines, so no line replaces a field that precedes the replicas.
 */
export function infoFields(text: string): Info {
  const fields = new Map<string, string>();
  let fixed: ReadonlySet<string> | undefined;
  for (const line of text.split("\r\n")) {
    const colon = line.indexOf(":");
    const name = line.slice(0, colon);
    if (name === "slave0") fixed ??= new Set(fields.keys());
    if (colon > 0 && fixed?.has(name) !== true) fields.set(name, line.slice(colon + 1));
  }
  return fields;
}

/** Returns 0 if the field is missing. */
export const numberIn = (info: Info | undefined, name: string): number => Number(info?.get(name)) || 0;

/** Parses a field such as `slave0:ip=10.0.0.1,port=6379`. Returns no attributes if the field is missing. */
export function attributesIn(info: Info | undefined, name: string): Info {
  const pairs = (info?.get(name) ?? "").matchAll(/([^,=]+)=([^,]*)/g);
  return new Map(Array.from(pairs, ([, attribute, value]) => [attribute!, value!]));
}

/** Returns the attributes of the numbered fields with a prefix, such as `slave0` and `slave1`, by number. */
export function numberedIn(info: Info | undefined, prefix: "db" | "slave" | "master"): Map<number, Info> {
  const pattern = new RegExp(`^${prefix}\\d+$`);
  const names = [...(info?.keys() ?? [])].filter((name) => pattern.test(name));
  return new Map(names.map((name) => [Number(name.slice(prefix.length)), attributesIn(info, name)]));
}

/** Returns the number of keys of each database that has any, from INFO keyspace. */
export function keyCountsIn(info: Info | undefined): ReadonlyMap<number, number> {
  const counts = Array.from(numberedIn(info, "db"), ([index, db]) => [index, numberIn(db, "keys")] as const);
  return new Map(counts.filter(([, keys]) => keys > 0));
}

/** Returns the databases other than 0 that have keys, from INFO keyspace. */
export const otherDatabasesIn = (info: Info | undefined): number[] =>
  [...keyCountsIn(info).keys()].filter((database) => database > 0);

/** True if a reply to CLUSTER INFO reports that the node serves requests. */
export const isClusterOk = (info: Info | undefined): boolean => info?.get("cluster_state") === "ok";

/** slotmesh and Valkey also report a `redis_version`, so Redis comes last. */
const PRODUCTS = ["slotmesh", "Valkey", "Redis"] as const;
export type Product = (typeof PRODUCTS)[number];

export interface Release {
  readonly product: Product | undefined;
  readonly version: string | undefined;
}

/** Returns the product and its version, from INFO server. */
export function releaseIn(info: Info | undefined): Release {
  const versionOf = (product: Product): string | undefined => info?.get(`${product.toLowerCase()}_version`);
  const product = PRODUCTS.find(versionOf);
  return { product, version: product && versionOf(product) };
}

/** Such as `Valkey 9.1.0`. */
export function serverIn(info: Info): string {
  const { product, version } = releaseIn(info);
  return product === undefined ? "unknown" : `${product} ${version}`;
}
