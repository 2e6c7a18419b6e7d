// Random clauses of FT.AGGREGATE and FT.HYBRID, and a plain computation of each on all rows at once.
import type { Random } from "../../../../support/random.ts";
import type { Argument } from "../../../../support/resp.ts";
import { sortValue } from "../evaluator.ts";
import type { Document } from "../scan.ts";
import { type Field, SCALAR_ATTRIBUTES, type Schema } from "../schemas.ts";
import { type Expression, Expressions } from "./expressions.ts";
import { type Property, type PropertyType, randomReducer } from "./reducers.ts";
import { type Cell, compareIdentities, compareScalars, type Row, type Scalar, type Table } from "./tables.ts";

const DEFAULT_LIMIT = 10;

/** Converts a value of a `Document`. */
const cellOf = (value: unknown): Cell | undefined =>
  typeof value === "string" ? Buffer.from(value).toString("latin1") : (value as Cell | undefined);

const propertyOf = ({ name, type }: Field): Property => ({
  name,
  type: type === "NUMERIC" ? "number" : "string",
});

export class Pipeline {
  readonly words: Argument[] = [];
  readonly #steps: ((table: Table) => Table)[] = [];
  #properties: Property[];
  /** The fields that no clause has named yet. None after a GROUPBY. */
  #fields: Field[];
  #nameCount = 0;

  /** @param provided the properties that the rows of the query have */
  constructor(
    private readonly random: Random,
    private readonly schema: Schema,
    provided: readonly Property[],
  ) {
    this.#properties = [...provided];
    this.#fields = schema.fields.filter(({ attribute }) => SCALAR_ATTRIBUTES.includes(attribute));
  }

  /** Throws Failure if an expression fails for a row. */
  run(table: Table): Table {
    return this.#steps.reduce((input, step) => step(input), table);
  }

  addLoad(): void {
    const { random, schema } = this;
    const fields = this.#fields.filter(() => random.chance(0.5));
    const note = schema.keyType === "HASH" ? ["note"] : ["$.note", "AS", "note"];
    const words = ["@__key", ...note, ...fields.map(({ name }) => `@${name}`)];
    this.words.push("LOAD", words.length, ...words);
    this.#define({ name: "__key", type: "string" }, ({ document }) => document!.key);
    this.#define({ name: "note", type: "string" }, ({ document }) => cellOf(document!.note));
    for (const field of fields)
      this.#define(propertyOf(field), ({ document }) => this.#stored(field, document!));
  }

  /** @param hasDefaultLimit true for FT.HYBRID */
  addSteps(hasDefaultLimit: boolean): void {
    const { random } = this;
    let hasPage = false;
    for (let groupsLeft = random.pick([0, 0, 1, 1, 1, 2]); groupsLeft >= 0; groupsLeft--) {
      for (let left = random.below(3); left > 0; left--) this.#addExpression();
      const isSorted = random.chance(groupsLeft > 0 ? 0.2 : 0.6) && this.#addOrder();
      hasPage ||= isSorted;
      if (isSorted && random.chance(0.4)) this.#addExpression();
      if (groupsLeft > 0) this.#addGroup();
      else if (!isSorted && random.chance(0.3)) this.#addLimit();
      else if (hasDefaultLimit && !hasPage) this.#cut(0, DEFAULT_LIMIT);
    }
  }

  #stored(field: Field, document: Document): Cell | undefined {
    const isParsed = field.type === "NUMERIC" && this.schema.keyType === "HASH";
    return cellOf(isParsed ? document.values.get(field)![0] : document.originals.get(field));
  }

  #define(property: Property, of: (row: Row) => Cell | undefined): void {
    this.#properties.push(property);
    this.#fields = this.#fields.filter(({ name }) => name !== property.name);
    this.#steps.push((table) => ({
      ...table,
      rows: table.rows.map((row) => ({ ...row, cells: { ...row.cells, [property.name]: of(row) } })),
    }));
  }

  /** Picks a property, or a field that needs no LOAD. An expression loads only SORTABLE fields. */
  #pick(types: readonly PropertyType[], isInExpression = false): Property | undefined {
    const isSortable = ({ flags }: Field): boolean => flags.includes("SORTABLE");
    const fields = this.#fields.filter((field) => !isInExpression || isSortable(field));
    const all = [...this.#properties, ...fields.map(propertyOf)].filter(({ type }) => types.includes(type));
    if (all.length === 0) return undefined;
    const property = this.random.pick(all);
    const field = fields.find(({ name }) => name === property.name);
    if (field !== undefined)
      this.#define(property, ({ document }) =>
        isSortable(field) ? cellOf(sortValue(this.schema, field, document!)) : this.#stored(field, document!),
      );
    return property;
  }

  #addExpression(): void {
    const { random } = this;
    const expressions = new Expressions(random, (type) => this.#pick([type], true)?.name);
    if (random.chance(0.3)) return this.#addFilter(expressions.condition());
    const type = random.pick(["number", "number", "string", "list"] as const);
    const { text, of } = expressions[type]();
    const name = `p${this.#nameCount++}`;
    this.words.push("APPLY", text, "AS", name);
    this.#define({ name, type }, of);
  }

  #addFilter({ text, of }: Expression<number>): void {
    this.words.push("FILTER", text);
    this.#steps.push((table) => {
      const rows = table.rows.filter(of);
      return { ...table, rows, total: table.total - (table.rows.length - rows.length) };
    });
  }

  /** Returns false if no property can be sorted. */
  #addOrder(): boolean {
    const { random } = this;
    const keys = Array.from({ length: random.between(1, 2) }, () => this.#pick(["number", "string"])).flatMap(
      (property) => (property === undefined ? [] : { name: property.name, sign: random.pick([1, -1]) }),
    );
    if (keys.length === 0) return false;
    const words = keys.flatMap(({ name, sign }) => [`@${name}`, sign > 0 ? "ASC" : "DESC"]);
    this.words.push("SORTBY", words.length, ...words);
    const order = (a: Row, b: Row): number => {
      for (const { name, sign } of keys) {
        const [x, y] = [a.cells[name] as Scalar | undefined, b.cells[name] as Scalar | undefined];
        const result =
          Number(x === undefined) - Number(y === undefined) || sign * compareScalars(x ?? null, y ?? null);
        if (result !== 0) return result;
      }
      return compareIdentities(a, b);
    };
    this.#steps.push((table) => ({ ...table, rows: table.rows.toSorted(order), isOrdered: true }));
    if (random.chance(0.6)) this.#addLimit();
    else {
      const max = random.pick([0, 2, 300]);
      if (max > 0) this.words.push("MAX", max);
      this.#cut(0, max || DEFAULT_LIMIT);
    }
    return true;
  }

  #addLimit(): void {
    const count = this.random.pick([0, 1, 3, 40, 40, 10_000, 10_000]);
    const offset = count === 0 ? 0 : this.random.pick([0, 0, 1, 7]);
    this.words.push("LIMIT", offset, count);
    this.#cut(offset, count);
  }

  #cut(offset: number, count: number): void {
    this.#steps.push((table) => {
      const rows = table.rows.slice(offset, offset + count);
      return table.isOrdered ? { ...table, rows } : { ...table, size: rows.length };
    });
  }

  #addGroup(): void {
    const { random } = this;
    const picked = Array.from({ length: random.pick([0, 1, 1, 1, 2]) }, () =>
      this.#pick(["number", "string", "list"]),
    );
    const keys = [...new Map(picked.flatMap((key) => (key ? [[key.name, key] as const] : []))).values()];
    const reducers = Array.from({ length: random.between(keys.length === 0 ? 1 : 0, 5) }, () => ({
      ...randomReducer(random, (...types) => this.#pick(types)),
      name: `p${this.#nameCount++}`,
    }));
    this.words.push("GROUPBY", keys.length, ...keys.map(({ name }) => `@${name}`));
    for (const { words, name } of reducers)
      this.words.push("REDUCE", words[0], words.length - 1, ...words.slice(1), "AS", name);
    this.#fields = [];
    // The items of a list may be numbers or strings.
    this.#properties = [...keys.filter(({ type }) => type !== "list"), ...reducers];
    this.#steps.push((table) => {
      const rows = groupsOf(table.rows, keys).map(({ identity, members }) => ({
        identity,
        cells: Object.fromEntries([
          ...keys.map(({ name }, i) => [name, identity[i]]),
          ...reducers.map(({ name, of }) => [name, of(members)]),
        ]),
      }));
      return { total: rows.length, rows, isOrdered: false };
    });
  }
}

function groupsOf(rows: readonly Row[], keys: readonly Property[]): { identity: Scalar[]; members: Row[] }[] {
  const memberships = rows.flatMap((row) => {
    let identities: Scalar[][] = [[]];
    for (const { name } of keys) {
      const items = [row.cells[name] ?? null].flat() as Scalar[];
      identities = identities.flatMap((start) =>
        (items.length === 0 ? [null] : items).map((item) => start.concat(item)),
      );
    }
    return identities.map((identity) => ({ identity, row }));
  });
  const groups = Map.groupBy(memberships, ({ identity }) =>
    JSON.stringify(identity.map((value) => (value === null ? null : String(value)))),
  );
  return Array.from(groups.values(), (all) => ({
    identity: all[0]!.identity,
    members: all.map(({ row }) => row),
  }));
}
