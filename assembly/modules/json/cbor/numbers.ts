// The numbers of CBOR: floats of 16, 32 and 64 bits, and the items of the typed arrays of RFC 8746.

/** RedisJSON's own tag for an array of bfloat16. */
const TAG_BFLOAT16: u64 = 65536;
// A tag of RFC 8746 has the bits `0 1 0 float signed little-endian width width`.
const FIRST_TAG: u64 = 64;
const LAST_TAG: u64 = 86;
const FLOAT: u64 = 16;
const SIGNED: u64 = 8;
const LITTLE_ENDIAN: u64 = 4;

export function halfToDouble(bits: u32): f64 {
  const exponent = <i32>((bits >> 10) & 31);
  const fraction = <f64>(bits & 1023);
  if (exponent == 31) return NaN;
  const magnitude = exponent == 0 ? fraction : (fraction + 1024) * <f64>(1 << (exponent - 1));
  return (bits & 0x8000 ? -magnitude : magnitude) / <f64>(1 << 24);
}

/** The functions take the array's tag. */
export abstract class TypedItems {
  /** Returns the size of an item, or 0 for a tag that RedisJSON does not write. */
  static bytes(tag: u64): u32 {
    if (tag == TAG_BFLOAT16) return 2;
    if (tag < FIRST_TAG || tag > LAST_TAG) return 0;
    const smallest: u32 = tag & FLOAT ? 2 : 1;
    const bytes = smallest << u32(tag & 3);
    const order = bytes == 1 ? 0 : LITTLE_ENDIAN;
    return bytes <= 8 && (tag & LITTLE_ENDIAN) == order ? bytes : 0;
  }

  static areFloats(tag: u64): bool {
    return tag == TAG_BFLOAT16 || (tag & FLOAT) != 0;
  }

  static areSigned(tag: u64): bool {
    return (tag & SIGNED) != 0;
  }

  static floatAt(tag: u64, at: usize): f64 {
    if (tag == TAG_BFLOAT16) return reinterpret<f32>((<u32>load<u16>(at)) << 16);
    const bytes = TypedItems.bytes(tag);
    return bytes == 2 ? halfToDouble(load<u16>(at)) : bytes == 4 ? <f64>load<f32>(at) : load<f64>(at);
  }

  /** Returns the bits of an i64 if the items are signed, and otherwise of a u64. */
  static integerAt(tag: u64, at: usize): u64 {
    const bytes = TypedItems.bytes(tag);
    let bits: u64 = 0;
    for (let i: u32 = 0; i < bytes; i++) bits |= (<u64>load<u8>(at + i)) << (i << 3);
    const unused = <i64>(64 - (bytes << 3));
    return TypedItems.areSigned(tag) ? ((<i64>bits) << unused) >> unused : bits;
  }
}
