// The characters of JSON's syntax.
export const QUOTE: u32 = 0x22;
export const PLUS: u32 = 0x2b;
export const COMMA: u32 = 0x2c;
export const MINUS: u32 = 0x2d;
export const SLASH: u32 = 0x2f;
export const ZERO: u32 = 0x30;
export const COLON: u32 = 0x3a;
export const ARRAY_BEGIN: u32 = 0x5b;
export const BACKSLASH: u32 = 0x5c;
export const ARRAY_END: u32 = 0x5d;
export const OBJECT_BEGIN: u32 = 0x7b;
export const OBJECT_END: u32 = 0x7d;

/** Words as little-endian integers. */
export const NULL: u32 = 0x6c6c756e;
export const TRUE: u32 = 0x65757274;
export const FALSE: u64 = 0x65736c6166;
