// Measures the engine's work without a clock. A patched copy of the WebAssembly module counts one unit for each
// loop iteration, and one for every 16 bytes that are copied or filled.
import { spyOn } from "bun:test";
import { engineBytes, engineModule } from "../../../src/engine/binary.ts";
import {
  appendEntries,
  bodiesOf,
  CODE_SECTION,
  codeSection,
  Cursor,
  encoded,
  GLOBAL_SECTION,
  rewriteSections,
  skipImmediates,
} from "../../../src/tooling/lua/wasm-binary.ts";

const EXPORT_SECTION = 7;
const [LOOP, GLOBAL_GET, GLOBAL_SET, I32_CONST, I32_ADD, I32_SHR_U] = [0x03, 0x23, 0x24, 0x41, 0x6a, 0x76];
const BULK_PREFIX = 0xfc;
const [MEMORY_COPY, MEMORY_FILL] = [10, 11];
/** A mutable i32 that starts at 0. */
const ZERO_GLOBAL = Uint8Array.of(0x7f, 0x01, I32_CONST, 0, 0x0b);
const COUNTER_NAME = "work";

/** @param counter the index of the counter's global. The next global is scratch space. */
function meterBody(body: Uint8Array, counter: number): Uint8Array {
  const [total, length] = [encoded(counter), encoded(counter + 1)];
  const add = [GLOBAL_GET, ...total, I32_ADD, GLOBAL_SET, ...total];
  const countIteration = Uint8Array.of(I32_CONST, 1, ...add);
  const duplicate = [GLOBAL_SET, ...length, GLOBAL_GET, ...length, GLOBAL_GET, ...length];
  const countBytes = Uint8Array.of(...duplicate, I32_CONST, 4, I32_SHR_U, ...add);
  const cursor = new Cursor(body);
  const parts: Uint8Array[] = [];
  let copied = 0;
  const insert = (at: number, code: Uint8Array): void => {
    parts.push(body.subarray(copied, at), code);
    copied = at;
  };
  for (let left = cursor.number() * 2; left > 0; left--) cursor.number(); // locals: count and type
  while (!cursor.isAtEnd) {
    const start = cursor.at;
    const opcode = cursor.byte();
    const operation = opcode === BULK_PREFIX ? body[cursor.at] : undefined;
    skipImmediates(cursor, opcode);
    if (opcode === LOOP) insert(cursor.at, countIteration);
    else if (operation === MEMORY_COPY || operation === MEMORY_FILL) insert(start, countBytes);
  }
  return Buffer.concat([...parts, body.subarray(copied)]);
}

function meteredModule(): WebAssembly.Module {
  engineModule();
  let counter = 0;
  const name = [COUNTER_NAME.length, ...Buffer.from(COUNTER_NAME)];
  const patched = rewriteSections(engineBytes(), {
    [GLOBAL_SECTION]: (section) => {
      counter = new Cursor(section).number();
      return appendEntries(section, [ZERO_GLOBAL, ZERO_GLOBAL]);
    },
    [EXPORT_SECTION]: (section) =>
      appendEntries(section, [Uint8Array.of(...name, 0x03, ...encoded(counter))]),
    [CODE_SECTION]: () => codeSection(bodiesOf(engineBytes()).map((body) => meterBody(body, counter))),
  });
  return new WebAssembly.Module(patched);
}

/** Runs `work`, and returns the units of work that the engine has spent on it. */
export type Meter = (work: () => void) => number;

/** @param create must instantiate exactly one engine */
export function withMeter<T>(create: () => T): readonly [created: T, meter: Meter] {
  const { Instance } = WebAssembly;
  let counter: WebAssembly.Global;
  const spy = spyOn(WebAssembly, "Instance").mockImplementation(function (
    _module: WebAssembly.Module,
    imports: ConstructorParameters<typeof Instance>[1],
  ) {
    const instance = new Instance(meteredModule(), imports);
    counter = instance.exports[COUNTER_NAME] as WebAssembly.Global;
    return instance;
  } as never);
  const meter: Meter = (work) => {
    counter.value = 0;
    work();
    return (counter.value as number) >>> 0;
  };
  try {
    return [create(), meter];
  } finally {
    spy.mockRestore();
  }
}
