// SipHash-1-2, the hash function of all hash tables. The TypeScript host supplies a secret seed, so that
// clients cannot craft keys that collide in one bucket (hash flooding).

let seed0: u64 = 0;
let seed1: u64 = 0;

export function seedHash(a: u32, b: u32, c: u32, d: u32): void {
  seed0 = ((<u64>a) << 32) | b;
  seed1 = ((<u64>c) << 32) | d;
}

export function hashOf(ptr: usize, length: u32): u64 {
  let v0 = seed0 ^ 0x736f6d6570736575;
  let v1 = seed1 ^ 0x646f72616e646f6d;
  let v2 = seed0 ^ 0x6c7967656e657261;
  let v3 = seed1 ^ 0x7465646279746573;
  const tail = length & 7;
  const end = ptr + length - tail;
  // The last word has the length and the trailing bytes. One overlapping load reads those without a branch.
  const trailing =
    length < 8 ? lastBytes(ptr, tail) : (load<u64>(ptr + length - 8) >> 8) >> (<u64>(56 - tail * 8));
  const last = ((<u64>length) << 56) | trailing;
  // The rounds are written out, because a loop over all of them takes almost twice as long for a short key.
  for (let at = ptr; at < end; at += 8) {
    const word = load<u64>(at);
    v3 ^= word;
    v0 += v1;
    v1 = rotl(v1, 13) ^ v0;
    v0 = rotl(v0, 32);
    v2 += v3;
    v3 = rotl(v3, 16) ^ v2;
    v0 += v3;
    v3 = rotl(v3, 21) ^ v0;
    v2 += v1;
    v1 = rotl(v1, 17) ^ v2;
    v2 = rotl(v2, 32);
    v0 ^= word;
  }
  v3 ^= last;
  v0 += v1;
  v1 = rotl(v1, 13) ^ v0;
  v0 = rotl(v0, 32);
  v2 += v3;
  v3 = rotl(v3, 16) ^ v2;
  v0 += v3;
  v3 = rotl(v3, 21) ^ v0;
  v2 += v1;
  v1 = rotl(v1, 17) ^ v2;
  v2 = rotl(v2, 32);
  v0 ^= last;

  // The two final rounds.
  v2 ^= 0xff;
  v0 += v1;
  v1 = rotl(v1, 13) ^ v0;
  v0 = rotl(v0, 32);
  v2 += v3;
  v3 = rotl(v3, 16) ^ v2;
  v0 += v3;
  v3 = rotl(v3, 21) ^ v0;
  v2 += v1;
  v1 = rotl(v1, 17) ^ v2;
  v2 = rotl(v2, 32);

  v0 += v1;
  v1 = rotl(v1, 13) ^ v0;
  v0 = rotl(v0, 32);
  v2 += v3;
  v3 = rotl(v3, 16) ^ v2;
  v0 += v3;
  v3 = rotl(v3, 21) ^ v0;
  v2 += v1;
  v1 = rotl(v1, 17) ^ v2;
  v2 = rotl(v2, 32);
  return v0 ^ v1 ^ v2 ^ v3;
}

function lastBytes(ptr: usize, count: u32): u64 {
  let word: u64 = 0;
  let at = ptr;
  let shift: u64 = 0;
  if (count & 4) {
    word = load<u32>(at);
    at += 4;
    shift = 32;
  }
  if (count & 2) {
    word |= (<u64>load<u16>(at)) << shift;
    at += 2;
    shift += 16;
  }
  if (count & 1) word |= (<u64>load<u8>(at)) << shift;
  return word;
}
