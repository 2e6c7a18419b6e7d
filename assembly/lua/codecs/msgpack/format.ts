// The first byte of each MessagePack format that cmsgpack supports. A "fix" format has its value or length in the low
// bits of that byte. Numbers and lengths that follow the byte are big-endian.
export const enum Format {
  FixMap = 0x80,
  FixArray = 0x90,
  FixString = 0xa0,
  Nil = 0xc0,
  False = 0xc2,
  True,
  Float32 = 0xca,
  Float64,
  Uint8,
  Uint16,
  Uint32,
  Uint64,
  Int8,
  Int16,
  Int32,
  Int64,
  String8 = 0xd9,
  String16,
  String32,
  Array16,
  Array32,
  Map16,
  Map32,
  NegativeFixInt,
}

/** 2^63 */
export const INT64_LIMIT: f64 = 9223372036854775808.0;
