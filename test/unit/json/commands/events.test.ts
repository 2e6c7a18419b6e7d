// The key events that JSON writes record. Notifications, WATCH and tracking derive from them.
import "../../../support/debug-engine.ts";
import { expect, test } from "bun:test";
import { CLASS_MODULE, CLASS_NEW } from "../../../../assembly/abi.ts";
import type { Checks } from "../../../../src/engine/checked.ts";
import { EVENT_NAMES } from "../../../../src/engine/events.ts";
import type { EngineName } from "../../../../src/engine/exports.ts";
import { Keyspace } from "../../../support/engine/keyspace.ts";

const keyspace = new Keyspace(1);
const { memory } = keyspace;
for (const eventClass of [CLASS_MODULE, CLASS_NEW]) memory.enableEvents(eventClass, true);

function reset(): void {
  keyspace.must("del", "new", "{new}2");
  keyspace.must("jsonSet", "k", "$", '{"n":2,"b":true,"s":"","a":[1],"e":[]}');
  takeEvents();
}

function takeEvents(): string[] {
  const events: string[] = [];
  memory.takeEvents(({ kind, key }) => {
    events.push(`${EVENT_NAMES.get(kind)} ${Buffer.from(key)}`);
  });
  return events;
}

test.each<[EngineName, string, string[]]>([
  ["jsonSet", "new $ 1", ["new new", "json.set new"]],
  ["jsonSet", "k $.* 1", ["json.set k"]],
  ["jsonSet", "k $ 1 NX", []],
  [
    "jsonMset",
    "k $.n 1 k $.x.y 1 new $ 1 new $ 2",
    ["json.mset k", "new new", "json.mset new", "json.mset new"],
  ],
  ["jsonMset", "new $ 1 k $.n {", []],
  ["jsonMerge", "new $ 1", ["new new", "json.merge new"]],
  ["jsonDel", "k", ["json.del k"]],
  ["jsonDel", "k $.x", []],
  ["jsonClear", "k $.*", ["json.clear k"]],
  ["jsonClear", "k $.e", []],
  ["jsonToggle", "k $.*", ["json.toggle k"]],
  ["jsonNumincrby", "k $.n 0", ["json.numincrby k"]],
  ["jsonNumincrby", "k $.s 1", []],
  ["jsonNummultby", "k $.n 2", ["json.nummultby k"]],
  ["jsonNumpowby", "k $.n 2", ["json.numpowby k"]],
  ["jsonStrappend", 'k $.s "x"', ["json.strappend k"]],
  ["jsonArrappend", "k $.* 1", ["json.arrappend k"]],
  ["jsonArrinsert", "k $.a 1 1", ["json.arrinsert k"]],
  ["jsonArrinsert", "k $['a','e'] 1 1", []],
  ["jsonArrpop", "k $.a", ["json.arrpop k"]],
  ["jsonArrpop", "k $.e", []],
  ["jsonArrpop", "k .e", ["json.arrpop k"]],
  ["jsonArrtrim", "k $.a 0 0", ["json.arrtrim k"]],
])("%s %s", (name, args, events) => {
  reset();
  void keyspace.run(name, ...args.split(" "));
  expect(takeEvents()).toEqual(events);
});

test("JSON.MSET records nothing for a key that it creates and removes again", () => {
  const checks = memory.wasm as typeof memory.wasm & Checks;
  for (let allowed = 0, status = -1; status < 0; allowed++) {
    reset();
    keyspace.request("jsonMset", ..."new $ 1 {new}2 $ 2".split(" "));
    keyspace.arena.reset();
    checks.failAllocationsAfter(allowed);
    status = memory.wasm.jsonMset();
    checks.failAllocationsAfter(-1);
    expect(takeEvents()).toHaveLength(status < 0 ? 0 : 4);
  }
});
