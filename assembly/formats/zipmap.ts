// Reader for the zipmap encoding, which Redis used for small hashes before version 2.6. The input is
// untrusted.
//
//   | count u8, 254 = unknown | length, field, length, free u8, value, `free` unused bytes | ... | 0xFF |
//   length: u8 below 254, or 254 and u32
const END: u32 = 0xff;
const LONG_LENGTH: u32 = 254;

let at: usize = 0;
let end: usize = 0;
/** The field and value read by `nextInZipmap`. */
export let zipmapField: usize = 0;
export let zipmapFieldLength: u32 = 0;
export let zipmapValue: usize = 0;
export let zipmapValueLength: u32 = 0;
/** True if `nextInZipmap` reached the end without finding an invalid entry. */
export let zipmapIsValid: bool = false;

export function beginZipmap(ptr: usize, bytes: u32): bool {
  zipmapIsValid = false;
  if (bytes < 2 || load<u8>(ptr + bytes - 1) != END) return false;
  at = ptr + 1;
  end = ptr + bytes - 1;
  return true;
}

/**
 * Reads the next field and value. Returns false at the end or at a corrupt entry; `zipmapIsValid`
 * distinguishes the two.
 */
export function nextInZipmap(): bool {
  if (at == end) {
    zipmapIsValid = true;
    return false;
  }
  if (!readLength(0)) return false;
  zipmapField = at;
  zipmapFieldLength = length;
  at += length;
  if (!readLength(1)) return false;
  const unused = <u32>load<u8>(at);
  zipmapValue = at + 1;
  zipmapValueLength = length;
  if (<u64>length + unused + 1 > <u64>(end - at)) return false;
  at += length + unused + 1;
  return true;
}

let length: u32 = 0;

/** Reads a length field into `length`. Returns false unless at least `length` + `more` bytes follow it. */
function readLength(more: u32): bool {
  const first = <u32>load<u8>(at);
  const size: u32 = first == LONG_LENGTH ? 5 : 1;
  if (first == END || size > <u32>(end - at)) return false;
  length = first == LONG_LENGTH ? load<u32>(at, 1) : first;
  at += size;
  return <u64>length + more <= <u64>(end - at);
}
