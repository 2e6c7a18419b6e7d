// The operator `=~`. The host compiles and runs the regular expressions (src/engine/regex/).
//
// A command pays for a pattern when it first uses it, whether or not the host has it in its cache, so that the
// count of steps does not depend on earlier commands. The patterns in use are in a list, and the host knows each
// by its position there:
//
//   | instructions u32 | length u32 | pattern |
import { REFUSED_OUT_OF_MEMORY, REGEX_INVALID, REGEX_TOO_LARGE, REGEX_UNAVAILABLE } from "../../../abi";
import { Bytes, equal } from "../../../base/bytes";
import { compileRegex, testRegex } from "../../../env";
import { Scratch } from "../../../heap/scratch";
import { refuse } from "../../../wire/refusal";
import { Budget, refuseWork } from "../budget";
import { StringNode } from "../tree/nodes";

const MAX_PATTERN_BYTES: u32 = 4096;
const MAX_PATTERNS: u32 = 16;
const COMPILE_STEPS: u64 = 5000;
const COMPILE_STEPS_PER_BYTE: u64 = 500;
const COMPILE_STEPS_PER_INSTRUCTION: u64 = 100;
const TEST_STEPS: u64 = 20;

const PATTERNS = Scratch.at(memory.data(1024, 8), 1024);

@unmanaged
class Pattern {
  /** The size of the compiled pattern, or REGEX_INVALID. */
  instructions: i32;
  length: u32;

  @inline text(): usize {
    return changetype<usize>(this) + offsetof<Pattern>();
  }
}

/** Takes two string nodes. Returns 1 if the pattern occurs in the subject, 0 if not, or a refusal. */
export function matchRegex(subject: usize, pattern: usize): i32 {
  const text = StringNode.bytes(pattern);
  const length = StringNode.length(pattern);
  if (length > MAX_PATTERN_BYTES) return refuse("ERR regular expression exceeds the limit of 4096 bytes");
  let slot: u32 = 0;
  for (let at = PATTERNS.start; at < PATTERNS.end(); slot++) {
    const known = changetype<Pattern>(at);
    Budget.spend(Budget.forBytes(length));
    if (known.length == length && equal(known.text(), text, length)) return test(slot, known, subject);
    at = known.text() + known.length;
  }
  if (slot == MAX_PATTERNS) PATTERNS.length = slot = 0;
  if (!Budget.spend(COMPILE_STEPS + COMPILE_STEPS_PER_BYTE * length)) return refuseWork();
  const instructions = compileRegex(slot, text, length);
  if (instructions == REGEX_TOO_LARGE) return refuse("ERR regular expression is too large when compiled");
  if (instructions == REGEX_UNAVAILABLE) return refuseFailure();
  Budget.spend(COMPILE_STEPS_PER_INSTRUCTION * instructions);
  const at = PATTERNS.extend(offsetof<Pattern>() + length);
  if (at == 0) return REFUSED_OUT_OF_MEMORY;
  const added = changetype<Pattern>(at);
  added.instructions = instructions;
  added.length = length;
  Bytes.copy(added.text(), text, length);
  return test(slot, added, subject);
}

export function releasePatterns(): void {
  PATTERNS.clear();
}

function test(slot: u32, pattern: Pattern, subject: usize): i32 {
  if (pattern.instructions == REGEX_INVALID) return 0;
  const length = StringNode.length(subject);
  if (!Budget.spend(TEST_STEPS + <u64>pattern.instructions * (length + 1))) return refuseWork();
  const result = testRegex(slot, StringNode.bytes(subject), length);
  return result == REGEX_UNAVAILABLE ? refuseFailure() : result;
}

function refuseFailure(): i32 {
  return refuse("ERR the regular expression library failed");
}
