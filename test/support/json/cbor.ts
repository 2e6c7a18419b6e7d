// A reference encoder for the CBOR (RFC 8949 and RFC 8746) in which RedisJSON 8.8 saves documents.
import type { Random } from "../random.ts";

/** An encoded value, and the JSON text that it stands for. */
export interface Encoded {
  readonly bytes: readonly number[];
  readonly text: string;
}

const ARGUMENT_WIDTHS = [1, 2, 4, 8];

function littleEndian(value: bigint, width: number): number[] {
  return Array.from({ length: width }, (_, i) => Number(BigInt.asUintN(8, value >> BigInt(8 * i))));
}

/** Encodes the head of an item, in its shortest form. */
export function head(major: number, argument: number | bigint): number[] {
  if (argument < 24) return [(major << 5) | Number(argument)];
  const index = ARGUMENT_WIDTHS.findIndex((width) => argument < 2 ** (8 * width));
  return [
    (major << 5) | (24 + index),
    ...littleEndian(BigInt(argument), ARGUMENT_WIDTHS[index]!).toReversed(),
  ];
}

export const constant = (value: boolean | null): Encoded => ({
  bytes: [value === null ? 0xf6 : value ? 0xf5 : 0xf4],
  text: String(value),
});

export const integer = (value: bigint): Encoded => ({
  bytes: value < 0n ? head(1, -1n - value) : head(0, value),
  text: String(value),
});

/** @param bits the IEEE 754 form, of `width` bytes */
export const float = (width: 2 | 4 | 8, bits: bigint, text: string): Encoded => ({
  bytes: [0xf8 + Math.log2(width), ...littleEndian(bits, width).toReversed()],
  text,
});

export const string = (value: string): Encoded => ({
  bytes: [...head(3, Buffer.byteLength(value)), ...Buffer.from(value)],
  text: JSON.stringify(value),
});

export const array = (...items: readonly Encoded[]): Encoded => ({
  bytes: [...head(4, items.length), ...items.flatMap((item) => item.bytes)],
  text: `[${items.map((item) => item.text).join()}]`,
});

export const map = (...members: readonly (readonly [string, Encoded])[]): Encoded => ({
  bytes: [
    ...head(5, members.length),
    ...members.flatMap(([key, { bytes }]) => [...string(key).bytes, ...bytes]),
  ],
  text: `{${members.map(([key, { text }]) => `${string(key).text}:${text}`).join()}}`,
});

/** @param items integers, or the bits of floats, whose text must then be given */
export const typed = (
  tag: number,
  width: number,
  items: readonly bigint[],
  text = items.join(),
): Encoded => ({
  bytes: [
    ...head(6, tag),
    ...head(2, items.length * width),
    ...items.flatMap((item) => littleEndian(item, width)),
  ],
  text: `[${text}]`,
});

/** A value of each form that RedisJSON writes, except arrays and maps. */
export const LEAVES: readonly Encoded[] = [
  ...[null, true, false].map(constant),
  ...[
    0n,
    23n,
    24n,
    255n,
    256n,
    65_535n,
    65_536n,
    2n ** 28n - 1n,
    2n ** 28n,
    2n ** 32n,
    2n ** 63n - 1n,
  ].flatMap((value) => [integer(value), integer(-1n - value)]),
  integer(2n ** 63n),
  integer(2n ** 64n - 1n),
  float(2, 0x0000n, "0.0"),
  float(2, 0x8000n, "-0.0"),
  float(2, 0xc140n, "-2.625"),
  float(2, 0x7bffn, "65504.0"),
  float(2, 0x0400n, "0.00006103515625"),
  float(2, 0x0003n, "1.7881393432617188e-7"),
  float(4, 0x47c35040n, "100000.5"),
  float(4, 0x3dcccccdn, "0.10000000149011612"),
  float(8, 0x3fb999999999999an, "0.1"),
  float(8, 0xffefffffffffffffn, "-1.7976931348623157e308"),
  ...["", "word", 'a "quote"\n\u0001', "ß€😀", "x".repeat(126), "x".repeat(127), "é".repeat(150)].map(string),
  typed(64, 1, [0n, 200n, 255n]),
  typed(72, 1, [-128n, -1n, 127n]),
  typed(69, 2, [1n, 65_535n]),
  typed(77, 2, [-32_768n, 32_767n]),
  typed(70, 4, [7n, 2n ** 32n - 1n]),
  typed(78, 4, [-(2n ** 31n), 2n ** 31n - 1n]),
  typed(71, 8, [3n, 2n ** 63n, 2n ** 64n - 1n]),
  typed(79, 8, [-(2n ** 63n), -5n, 2n ** 63n - 1n]),
  typed(72, 1, []),
  typed(84, 2, [0x3800n, 0x2800n, 0x8000n], "0.5,0.03125,-0.0"),
  typed(65_536, 2, [0x3fc0n, 0xc788n], "1.5,-69632.0"),
  typed(85, 4, [0x47c35040n, 0xbe800000n], "100000.5,-0.25"),
  typed(86, 8, [0x3fb999999999999an, 0x4000000000000000n], "0.1,2.0"),
];

export function randomValue(random: Random, depth = 3): Encoded {
  if (depth === 0 || random.chance(0.2)) return random.pick(LEAVES);
  // An object of 70 members has an index.
  const count = random.pick(depth === 1 ? [0, 1, 2, 3, 5, 70] : [1, 2, 3]);
  const items = Array.from({ length: count }, () => randomValue(random, depth - 1));
  return random.chance(0.5) ? array(...items) : map(...items.map((item, i) => [`k${i}`, item] as const));
}
