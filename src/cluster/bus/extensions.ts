// Encodes and decodes the extensions that follow a heartbeat's gossip section in Redis's format:
//
//   | total length u32 | type u16 | unused u16 | payload, padded with NUL to a multiple of 8 bytes |
import { bytesOf } from "../../base/byte-text.ts";
import { isIpv4, isIpv6 } from "../ip-address.ts";
import { readCount, readId, readText, writeCount, writeText } from "./fields.ts";
import { EXTENSION, EXTENSION_TYPES, FORGOTTEN, HOSTNAME_MAX, ID_BYTES } from "./layout.ts";
import type { Attributes, Extensions, Forgotten } from "./message.ts";

const TEXTS = ["clientIpv4", "clientIpv6", "availabilityZone", "settingsVersion", "indexes"] as const;
/** The attributes that are unsigned integers of 16 bits. */
const NUMBERS = ["clientPort", "clientTlsPort", "protocolLevel"] as const;

/** Returns one encoded extension per element. */
export function encodeExtensions(extensions: Extensions): Uint8Array[] {
  const { hostname, forgotten = [], attributes, readsCompact } = extensions;
  return [
    ...(hostname === undefined ? [] : [encode("hostname", textPayload(hostname))]),
    ...forgotten.map((node) => encode("forgotten", forgottenPayload(node))),
    ...(attributes === undefined ? [] : encodeAttributes(attributes)),
    ...(readsCompact ? [encode("readsCompact", [])] : []),
  ];
}

function encodeAttributes(attributes: Attributes): Uint8Array[] {
  const encoded = attributes.shardId === undefined ? [] : [encode("shardId", bytesOf(attributes.shardId))];
  for (const name of TEXTS) {
    const text = attributes[name];
    if (text !== undefined) encoded.push(encode(name, textPayload(text)));
  }
  for (const name of NUMBERS) {
    const number = attributes[name];
    if (number !== undefined) encoded.push(encode(name, [number >> 8, number & 255]));
  }
  return encoded;
}

function encode(type: keyof typeof EXTENSION_TYPES, payload: ArrayLike<number>): Uint8Array {
  const bytes = new Uint8Array(EXTENSION.head + ((payload.length + 7) & ~7));
  const view = new DataView(bytes.buffer);
  view.setUint32(EXTENSION.length, bytes.length);
  view.setUint16(EXTENSION.type, EXTENSION_TYPES[type]);
  bytes.set(payload, EXTENSION.head);
  return bytes;
}

const textPayload = (text: string): Uint8Array => bytesOf(`${text.slice(0, HOSTNAME_MAX)}\0`);

function forgottenPayload({ id, forSec }: Forgotten): Uint8Array {
  const bytes = new Uint8Array(FORGOTTEN.bytes);
  writeText(bytes, FORGOTTEN.id, id, ID_BYTES);
  writeCount(new DataView(bytes.buffer), FORGOTTEN.forSec, forSec);
  return bytes;
}

/** Decodes `count` extensions and skips unknown types. Returns undefined unless they fill `bytes` exactly. */
export function decodeExtensions(bytes: Uint8Array, count: number): Extensions | undefined {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  let at = 0;
  let hostname = "";
  let readsCompact = false;
  let attributes: Attributes | undefined;
  const forgotten: Forgotten[] = [];
  for (let i = 0; i < count; i++) {
    if (at + EXTENSION.head > bytes.length) return undefined;
    const length = view.getUint32(at + EXTENSION.length);
    if (length < EXTENSION.head || at + length > bytes.length) return undefined;
    const type = view.getUint16(at + EXTENSION.type);
    const payload = bytes.subarray(at + EXTENSION.head, at + length);
    if (type === EXTENSION_TYPES.hostname) hostname = readText(payload, 0, payload.length);
    else if (type === EXTENSION_TYPES.readsCompact) readsCompact = true;
    else if (type === EXTENSION_TYPES.forgotten) forgotten.push(...decodeForgotten(payload));
    else {
      const attribute = decodeAttribute(type, payload);
      if (attribute !== undefined) attributes = Object.assign(attribute, attributes);
    }
    at += length;
  }
  if (at !== bytes.length) return undefined;
  return {
    ...(hostname === "" ? {} : { hostname }),
    ...(forgotten.length === 0 ? {} : { forgotten }),
    ...(attributes && { attributes }),
    ...(readsCompact ? { readsCompact } : {}),
  };
}

function decodeForgotten(payload: Uint8Array): Forgotten[] {
  if (payload.length !== FORGOTTEN.bytes) return [];
  const id = readId(payload, FORGOTTEN.id);
  const forSec = readCount(new DataView(payload.buffer, payload.byteOffset), FORGOTTEN.forSec);
  return id === null || forSec === undefined ? [] : [{ id, forSec }];
}

/** Returns undefined for an unknown type or an invalid value. */
function decodeAttribute(type: number, payload: Uint8Array): Attributes | undefined {
  const text = readText(payload, 0, HOSTNAME_MAX);
  const number = (payload[0] ?? 0) * 256 + (payload[1] ?? 0);
  switch (type) {
    case EXTENSION_TYPES.shardId: {
      const shardId = readId(payload, 0);
      return shardId === null ? undefined : { shardId };
    }
    case EXTENSION_TYPES.clientIpv4:
      return isIpv4(text) ? { clientIpv4: text } : undefined;
    case EXTENSION_TYPES.clientIpv6:
      return isIpv6(text) ? { clientIpv6: text } : undefined;
    case EXTENSION_TYPES.clientPort:
      return number === 0 ? undefined : { clientPort: number };
    case EXTENSION_TYPES.clientTlsPort:
      return number === 0 ? undefined : { clientTlsPort: number };
    case EXTENSION_TYPES.protocolLevel:
      return { protocolLevel: number };
    case EXTENSION_TYPES.availabilityZone:
      return text === "" ? undefined : { availabilityZone: text };
    case EXTENSION_TYPES.settingsVersion:
      return /^\d{1,20}:[0-9a-f]+$/.test(text) ? { settingsVersion: text } : undefined;
    case EXTENSION_TYPES.indexes:
      return text === "built" || text === "building" ? { indexes: text } : undefined;
    default:
      return undefined;
  }
}

const ATTRIBUTES = ["shardId", ...TEXTS, ...NUMBERS] as const;

export const areAttributesEqual = (a: Attributes | undefined, b: Attributes | undefined): boolean =>
  a === b || ATTRIBUTES.every((name) => a?.[name] === b?.[name]);
