// A reference encoder for the global data that RediSearch writes to an RDB.
import { doubleField, integerField, moduleForm, textField } from "../rdb/module-forms.ts";

const MODULE_AUX = 247;
const [BEFORE_KEYS, AFTER_KEYS] = [1, 2];
const DEFAULT_FLAGS = 0x53;
const TYPE_BITS = { TEXT: 1, NUMERIC: 2, GEO: 4, TAG: 8, FLAT: 16, HNSW: 16, GEOSHAPE: 32 };

type Fields = number[][];

export interface SavedField {
  readonly name: string;
  readonly type: keyof typeof TYPE_BITS;
  readonly path?: string;
  readonly optionBits?: number;
}

export interface SavedIndex {
  readonly name: string;
  readonly fields: readonly SavedField[];
  readonly keyType?: "HASH" | "JSON";
  readonly prefixes?: readonly string[];
  readonly flags?: number;
  readonly filter?: string;
  readonly language?: number;
  readonly stopWords?: readonly string[];
  readonly synonyms?: readonly string[];
  readonly timeoutMs?: number;
  readonly aliases?: readonly string[];
}

const integers = (...values: number[]): Fields => values.map(integerField);
const name = (text: string): number[] => textField(`${text}\0`);
const optionalName = (text?: string): Fields =>
  text === undefined ? integers(0) : [...integers(1), name(text)];
const list = <T>(items: readonly T[], encode: (item: T) => Fields): Fields => [
  ...integers(items.length),
  ...items.flatMap(encode),
];

/** A vector has 3 dimensions of FLOAT64 and the cosine metric. A graph has M 5, EF_CONSTRUCTION 60 and EF_RUNTIME 7. */
function vector(version: number, isGraph: boolean): Fields {
  const algorithm = isGraph && version >= 22 ? [2, 1, 0] : [Number(isGraph)];
  const capacity = version >= 25 ? [] : isGraph ? [1024] : [1024, 512];
  return [
    ...integers(24, ...algorithm, 1, 3, 2, ...(version >= 21 ? [0] : []), ...capacity),
    ...(isGraph ? integers(5, 60, 7) : []),
    ...(isGraph && version >= 25 ? [doubleField(0.01)] : []),
    ...(isGraph && version >= 27 ? integers(0) : []),
  ];
}

/** A TEXT field has the weight 2. A TAG field is case-sensitive, and has the separator ";". */
function field(version: number, saved: SavedField): Fields {
  const { type, path, optionBits = 0 } = saved;
  return [
    name(saved.name),
    ...(version >= 18 ? optionalName(path) : []),
    ...integers(TYPE_BITS[type], optionBits),
    [2, 0x81, ...Buffer.alloc(8, 255)], // the sort position is -1
    ...(type === "TEXT" ? [...integers(0), doubleField(2)] : []),
    ...(type === "TAG" ? [...integers(3), textField(";")] : []),
    ...(type === "FLAT" || type === "HNSW" ? vector(version, type === "HNSW") : []),
    ...(type === "GEOSHAPE" && version >= 23 ? integers(0) : []),
  ];
}

export function indexFields(version: number, index: SavedIndex): Fields {
  const { flags = DEFAULT_FLAGS, stopWords, synonyms, timeoutMs } = index;
  const specialFields = ["__language", "__score", "__payload"];
  return [
    name(index.name),
    ...integers(flags | (stopWords ? 0x08 : 0) | (synonyms ? 0x100 : 0) | (timeoutMs ? 0x200 : 0)),
    ...list(index.fields, (each) => field(version, each)),
    name(index.keyType ?? "HASH"),
    ...list(index.prefixes ?? [""], (prefix) => [name(prefix)]),
    ...optionalName(index.filter),
    ...specialFields.flatMap((implicit) => optionalName(version === 17 ? implicit : undefined)),
    doubleField(1),
    ...integers(index.language ?? 0, ...(version >= 24 ? [0] : [])),
    ...(stopWords ? list(stopWords, (word) => [textField(word)]) : []),
    ...(synonyms ? list(synonyms, (term) => [name(term), ...list(["group"], (group) => [name(group)])]) : []),
    ...integers(timeoutMs ?? 0),
    ...list(index.aliases ?? [], (alias) => [name(alias)]),
  ];
}

const moduleAux = (type: string, version: number, position: number, fields: Fields): number[] => [
  MODULE_AUX,
  ...moduleForm(type, version, [...integers(position), ...fields]).slice(1),
];

export const indexesRecord = (version: number, ...indexes: SavedIndex[]): number[] =>
  moduleAux(
    "ft_index0",
    version,
    BEFORE_KEYS,
    list(indexes, (index) => indexFields(version, index)),
  );

/** Returns both blocks that RediSearch 2 writes. */
export const dictionariesRecord = (dictionaries: Readonly<Record<string, readonly string[]>>): number[] => [
  ...moduleAux("scdtype00", 1, BEFORE_KEYS, []),
  ...moduleAux(
    "scdtype00",
    1,
    AFTER_KEYS,
    list(Object.entries(dictionaries), ([dictionary, terms]) => [
      name(dictionary),
      ...list(terms, (term) => [name(term), doubleField(1)]),
    ]),
  ),
];

/** Returns an RDB without a checksum. */
export const rdbWith = (...records: number[][]): Buffer =>
  Buffer.from([...Buffer.from("REDIS0010"), ...records.flat(), 255, ...Buffer.alloc(8)]);
