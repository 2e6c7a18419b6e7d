// The compiled form of a path: a header and a sequence of instructions. An instruction contains its arguments,
// which can be further instructions. A compiled path contains no addresses, so it can be copied and stored.
//
//   path         | isLegacy u8 | isStatic u8 | last u32 | size u32 | segments |
//   instruction  | kind u32 | size u32 | body |
import { Scratch } from "../../../heap/scratch";

// Segments, and their bodies.
/** One or more of | length u32 | UTF-8 | */
export const NAMES: u32 = 0;
/** One or more i32. */
export const INDEXES: u32 = 1;
/** | start i32 | end i32 | step i32 | */
export const SLICE: u32 = 2;
export const WILDCARD: u32 = 3;
/** `..`, which is always followed by another segment. */
export const DESCENDANTS: u32 = 4;
/** Conditions, which are joined by `&&` unless an OR is between them. Also used for conditions in parentheses. */
export const FILTER: u32 = 5;

// Conditions. The body of EXISTS is one operand. The body of a comparison is two operands.
export const OR: u32 = 6;
export const EXISTS: u32 = 7;
export const EQUAL: u32 = 8;
export const NOT_EQUAL: u32 = 9;
export const LESS: u32 = 10;
export const LESS_OR_EQUAL: u32 = 11;
export const GREATER: u32 = 12;
export const GREATER_OR_EQUAL: u32 = 13;
export const MATCHES_REGEX: u32 = 14;

// Operands.
/** Segments that start at `@`. */
export const FROM_CURRENT: u32 = 15;
/** Segments that start at `$`. */
export const FROM_ROOT: u32 = 16;
/** The block of a document (tree/document.ts) whose root is a scalar. */
export const LITERAL: u32 = 17;

@unmanaged
export class Instruction {
  kind: u32;
  /** The length in bytes, including the body. */
  size: u32;

  @inline body(): usize {
    return changetype<usize>(this) + offsetof<Instruction>();
  }
  @inline end(): usize {
    return changetype<usize>(this) + this.size;
  }
  /** Returns the first instruction in the body. */
  @inline first(): Instruction {
    return changetype<Instruction>(this.body());
  }
  @inline next(): Instruction {
    return changetype<Instruction>(this.end());
  }
}

/** Identifies a compiled path until the command calls `releasePaths`. */
export type PathId = i32;
/** `$` and `.` are always compiled. */
export const ROOT_PATH: PathId = 0;
export const LEGACY_ROOT_PATH: PathId = 12;
const ROOT_PATHS: usize = memory.data<u32>([0x100, 0, 12, 0x101, 0, 12]);
const FIRST_COMPILED: PathId = 24;

/** The other paths of the current command. */
export const COMPILED = Scratch.at(memory.data(8192, 8), 8192);

@unmanaged
export class Path {
  isLegacy: bool;
  /** True if each segment is one name or one index. */
  isStatic: bool;
  /** The offset of the last segment from the start of the path; 0 if there is none. */
  last: u32;
  /** The length in bytes, including the segments. */
  size: u32;

  /** The result is valid until the next `compilePath`. */
  @inline static at(id: PathId): Path {
    return changetype<Path>(id < FIRST_COMPILED ? ROOT_PATHS + id : COMPILED.start + id - FIRST_COMPILED);
  }

  /** Adds the path that has been written after the end of COMPILED to the list. */
  @inline static keep(path: Path): PathId {
    COMPILED.length += path.size;
    return FIRST_COMPILED + COMPILED.length - path.size;
  }

  @inline first(): Instruction {
    return changetype<Instruction>(changetype<usize>(this) + offsetof<Path>());
  }
  @inline end(): usize {
    return changetype<usize>(this) + this.size;
  }
  @inline lastSegment(): Instruction {
    return changetype<Instruction>(changetype<usize>(this) + this.last);
  }
  @inline isRoot(): bool {
    return this.last == 0;
  }
  @inline endsWithName(): bool {
    return !this.isRoot() && this.lastSegment().kind == NAMES;
  }
  @inline lastName(): usize {
    return this.lastSegment().body() + 4;
  }
  @inline lastNameLength(): u32 {
    return load<u32>(this.lastSegment().body());
  }
}
