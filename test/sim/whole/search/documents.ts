// Random keys and attribute values. A few values are frequent, so that their postings are long. Many others are
// rare, so that the dictionaries are large.
import type { Random } from "../../../support/random.ts";
import type { Argument } from "../../../support/resp.ts";
import { type Attribute, ATTRIBUTES, PREFIXES, type Schema, type VectorFormat } from "./schemas.ts";
import { encodeVector } from "./vectors.ts";

/** The words of one family have the same stem, which is the first of them. */
export const WORD_FAMILIES: readonly (readonly string[])[] = [
  ["walk", "walks", "walked", "walking"],
  ["marri", "marry", "marries", "married"],
  ["river", "rivers"],
  ["wall", "walls"],
  ["martin"],
  ["rider"],
  ["crème"],
  ["река"],
  ["two_parts"],
];
/** The default stop words that occur in the documents. */
export const STOP_WORDS = ["the", "of"];

const TAGS = ["red", "Red", "green", "grey", "light green", "a-b", "x@y.z", "Ünï"];
/** Keys in one of these hash tags share a slot. */
export const HASH_TAGS = ["{x}", "{y}"];
/** Places lie around these, which include the antimeridian and a high latitude. */
const CENTERS = [
  [9, 48],
  [0, 0],
  [179.9, -17],
  [-40, 83],
] as const;

type Json = string | number | null | readonly Json[];

export class Documents {
  /** @param size the number of distinct keys, roughly */
  constructor(
    private readonly random: Random,
    readonly size: number,
    readonly format: VectorFormat,
  ) {}

  /** Returns a key as a byte string. With `keyType`, most keys come from the half that usually has this type. */
  key(keyType?: Schema["keyType"]): string {
    const { random } = this;
    if (random.chance(0.02)) return random.pick(["", "a:", "a:\xff\x00", "b:\r\n", "other"]);
    const isJson = keyType === undefined || random.chance(0.1) ? random.chance(0.5) : keyType === "JSON";
    const number = random.below(this.size / 2) + (isJson ? this.size / 2 : 0);
    return `${PREFIXES[number % PREFIXES.length]}${HASH_TAGS[number % 7] ?? ""}${number}`;
  }

  /** Returns a word that is not a default stop word. */
  word(): string {
    const { random } = this;
    const word = random.chance(0.2) ? `w${random.below(this.size)}` : random.pick(random.pick(WORD_FAMILIES));
    return random.chance(0.15) ? word.toUpperCase() : word;
  }

  text(): string {
    const { random } = this;
    const word = (): string => (random.chance(0.15) ? random.pick(STOP_WORDS) : this.word());
    const words = this.#some(random.chance(0.02) ? 200 : 6, word);
    return words
      .map((each) => each + random.pick([" ", " ", ", ", "-", ". "]))
      .join("")
      .trimEnd();
  }

  tag(): string {
    return this.random.chance(0.25) ? `t${this.random.below(this.size)}` : this.random.pick(TAGS);
  }

  number(): number {
    const { random } = this;
    return random.weighted([
      [5, () => random.between(-3, 6)],
      [5, () => random.between(-this.size, this.size) / 4],
      [0.5, () => random.pick([1e15, -1e15, 1_900_000_000_001, 1_900_000_000_002, 1e-9])],
    ]);
  }

  point(): [longitude: number, latitude: number] {
    const { random } = this;
    const [longitude, latitude] = random.pick(CENTERS).map((degrees) => degrees + random.unit() - 0.5);
    return [
      Number((longitude! > 180 ? longitude! - 360 : longitude!).toFixed(4)),
      Number(latitude!.toFixed(4)),
    ];
  }

  /** The elements are small integers, which every element type represents exactly. The vector is not zero. */
  vector(): number[] {
    const { elementType, dimensions } = this.format;
    const least = elementType === "UINT8" ? 0 : -100;
    return Array.from({ length: dimensions }, () => this.random.between(least, 100) || 1);
  }

  /** Returns an attribute's value in a hash. A few values make the document fail to index. */
  hashValue(attribute: Attribute): Argument {
    const { random } = this;
    if (random.chance(0.01)) return "walking";
    if (attribute === "vector") return encodeVector(this.vector(), this.format);
    if (attribute === "sizes") return this.number();
    return [this.#value(attribute)].flat().join(random.pick([",", " , ", "|"]));
  }

  /** Returns an attribute's value in a JSON document. A few values are null or have a wrong type. */
  jsonValue(attribute: Attribute): Json {
    return this.random.chance(0.03) ? this.random.pick([7, "walking", null]) : this.#value(attribute);
  }

  /** Returns the fields and values of a hash. No index has the field `note`. */
  hash(): Argument[] {
    const pairs = this.#someAttributes().map((attribute) => [attribute, this.hashValue(attribute)]);
    return ["note", this.tag(), ...pairs.flat()];
  }

  json(): string {
    const pairs = this.#someAttributes().map((attribute) => [attribute, this.jsonValue(attribute)]);
    return JSON.stringify({ note: this.tag(), ...Object.fromEntries(pairs) });
  }

  #value(attribute: Attribute): Json {
    const text = (): string => (this.random.chance(0.08) ? "" : this.text());
    const tag = (): string => (this.random.chance(0.08) ? "" : this.tag());
    const values: Record<Attribute, () => Json> = {
      title: text,
      body: () => (this.random.chance(0.7) ? text() : this.#some(3, text)),
      kind: tag,
      tags: () => this.#some(4, tag),
      price: () => this.number(),
      sizes: () => this.#some(3, () => this.number()),
      place: () => this.point().join(),
      vector: () => this.vector(),
    };
    return values[attribute]();
  }

  #someAttributes(): Attribute[] {
    return ATTRIBUTES.filter(() => this.random.chance(0.85));
  }

  #some<T>(most: number, make: () => T): T[] {
    return Array.from({ length: this.random.between(1, most) }, make);
  }
}
