// The documents of `bun bench json`.
import { padded } from "../load.ts";

const list = <T>(length: number, make: (i: number) => T): T[] => Array.from({ length }, (_, i) => make(i));

/** The values of the string and the number that the loads read and write. */
export const NAME = "Maria Lindqvist";
export const LONGER_NAME = `${NAME}-Bergstrom`;
export const POINTS = 1250;

/** An order of a shop, with 1 KB of text. */
export const ORDER = {
  id: "ord_8f3a2c71d94b",
  status: "shipped",
  createdAt: "2025-03-14T09:26:53.589Z",
  updatedAtMs: 1_742_031_877_204,
  customer: {
    id: 4_815_162,
    email: "maria.lindqvist@example.com",
    phone: "+46 70 123 45 67",
    isVerified: true,
    name: NAME,
    points: POINTS,
  },
  shipping: {
    street: "Drottninggatan 53",
    city: "Stockholm",
    postalCode: "111 21",
    country: "SE",
    location: { lat: 59.332_58, lon: 18.0649 },
    tracking: "JJFI65432100000012345",
  },
  items: [
    {
      sku: "KB-2041",
      title: "Mechanical keyboard, Nordic layout",
      quantity: 1,
      price: 129.95,
      isGift: false,
    },
    { sku: "MS-0377", title: "Wireless mouse", quantity: 2, price: 34.5, isGift: false },
    { sku: "MN-2710", title: '27" monitor with USB-C', quantity: 1, price: 389.99, isGift: false },
    { sku: "CB-0012", title: "Braided cable, 2 m", quantity: 3, price: 9.9, isGift: true },
  ],
  payment: { method: "card", last4: "4242", currency: "EUR", total: 618.64, tax: 123.73 },
  coupon: null,
  tags: ["priority", "business", "newsletter"],
  note: "Please leave the parcel at the reception.\nCall if the door is locked.",
};

export const WIDE_MEMBERS = 16_500;
/** One object of 1 MB, with a string and a number for each index. */
export const wideObject = (): Record<string, string | number> =>
  Object.fromEntries(
    list(WIDE_MEMBERS, padded).flatMap((id): [string, string | number][] => [
      [`name${id}`, NAME],
      [`points${id}`, POINTS],
    ]),
  );

export const RECORDS = 10_000;
/** One array of 1 MB. */
export const records = (): unknown[] =>
  list(RECORDS, (id) => ({
    id,
    email: `user${id}@example.com`,
    isActive: id % 3 > 0,
    name: NAME,
    points: POINTS,
  }));

/** Further shapes, for which only memory is measured. A digit takes 2 bytes as text, and 4 in a document. */
export const SHAPES: Readonly<Record<string, () => unknown>> = {
  "small session": () => ({
    user: 4_815_162,
    token: "t".repeat(32),
    roles: ["editor"],
    expiresAtMs: ORDER.updatedAtMs,
  }),
  "long strings": () => ({ title: "t".repeat(60), paragraphs: list(20, () => "p".repeat(500)) }),
  "embedding of 768 floats": () => list(768, (i) => Number(Math.sin(i + 1).toFixed(8))),
  "array of 1000 digits": () => list(1000, (i) => i % 10),
};
