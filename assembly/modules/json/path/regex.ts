// The operator `=~`. The host compiles and runs the regular expressions (src/engine/regex/).
//
// A command pays for compiling a pattern when it first uses it, whether or not the host has it in its cache, so
// that the count of steps does not depend on earlier commands. The command's patterns are in a list, and a
// pattern's position there is its slot in the host:
//
//   | size u32 | compileSteps u32 | length u32 | text |
import { REGEX_FAILED, REGEX_UNSUPPORTED } from "../../../abi";
import { REFUSED_OUT_OF_MEMORY } from "../../../status";
import { Bytes, equal } from "../../../base/bytes";
import { isReplayed } from "../../../base/replay";
import { prepareRegex, testRegex } from "../../../env";
import { Scratch } from "../../../heap/scratch";
import { Cause, refuse } from "../../../wire/refusal";
import { Budget, refuseWork } from "../budget";
import { StringNode } from "../tree/nodes";

const MAX_PATTERN_BYTES: u32 = 4096;
const MAX_INSTRUCTIONS: u32 = 10_000;
/** When a command uses more patterns, the list starts again. */
const MAX_PATTERNS: u32 = 16;
/** The steps for one call of the host. */
const CALL_STEPS: u64 = 100;
/** The steps that the host takes to translate one byte of a pattern. */
const STEPS_PER_PATTERN_BYTE: u64 = 50;

const PATTERNS = Scratch.at(memory.data(1024, 8), 1024);

@unmanaged
class Pattern {
  /** The number of instructions. The host writes this field and the next one. */
  size: u32;
  compileSteps: u32;
  length: u32;

  @inline text(): usize {
    return changetype<usize>(this) + offsetof<Pattern>();
  }
}

/** Takes two string nodes. Returns 1 if the pattern matches a part of the subject, 0 if not, or a refusal. */
export function matchRegex(subject: usize, pattern: usize): i32 {
  const text = StringNode.bytes(pattern);
  const length = StringNode.length(pattern);
  let slot: u32 = 0;
  for (let at = PATTERNS.start; at < PATTERNS.end(); slot++) {
    const known = changetype<Pattern>(at);
    Budget.spend(Budget.forBytes(length));
    if (known.length == length && equal(known.text(), text, length)) return test(slot, known, subject);
    at = known.text() + known.length;
  }
  if (slot == MAX_PATTERNS) PATTERNS.length = slot = 0;
  return prepareAndTest(slot, text, length, subject);
}

export function releasePatterns(): void {
  PATTERNS.clear();
}

function prepareAndTest(slot: u32, text: usize, length: u32, subject: usize): i32 {
  if (length > MAX_PATTERN_BYTES && !isReplayed())
    return refuse("ERR regular expression exceeds the limit of 4096 bytes", Cause.Unsupported);
  const at = PATTERNS.extend(offsetof<Pattern>() + length);
  if (at == 0) return REFUSED_OUT_OF_MEMORY;
  const pattern = changetype<Pattern>(at);
  pattern.length = length;
  Bytes.copy(pattern.text(), text, length);
  prepareRegex(slot, text, length, at);
  // `test` checks these steps before the host compiles the pattern.
  const steps = CALL_STEPS + STEPS_PER_PATTERN_BYTE * length + pattern.compileSteps;
  Budget.noteRepeated(steps);
  Budget.spend(steps);
  return test(slot, pattern, subject);
}

function test(slot: u32, pattern: Pattern, subject: usize): i32 {
  if (pattern.size > MAX_INSTRUCTIONS && !isReplayed())
    return refuse("ERR regular expression exceeds the limit of 10000 instructions", Cause.Unsupported);
  const length = StringNode.length(subject);
  const steps = CALL_STEPS + <u64>max(pattern.size, 1) * (length + 1);
  Budget.noteRepeated(steps);
  if (!Budget.spend(steps)) return refuseWork();
  const result = testRegex(slot, StringNode.bytes(subject), length);
  if (result == REGEX_UNSUPPORTED)
    return refuse("ERR regular expression uses syntax that is not supported", Cause.Unsupported);
  return result == REGEX_FAILED
    ? refuse("ERR regular expression could not be run: re2js failed", Cause.Unsupported)
    : result;
}
