// Compares Lua scripts and functions with redis-server for the keys of an open slot (MIGRATING on node `a`,
// IMPORTING on node `b`). A Lua script is routed by its declared keys, like any other request. The keys that
// the script accesses are checked again on each `redis.call`. The syntax of the test scenarios is defined in
// ../harness/script-runner.ts.
import { fileScope } from "../../support/cleanup.ts";
import { useMigrationScenarios, CLOSE, OPEN } from "../harness/open-slots.ts";

const scenario = useMigrationScenarios(fileScope());

const READ = "redis.pcall('mget', unpack(KEYS))";
const USE = "redis.pcall(unpack(ARGV))";
/** Lua source by placeholder name. For example, `$read` in a scenario is replaced with `VALUES.read`. */
const VALUES = {
  read: `return ${READ}`,
  use: `return ${USE}`,
  held: `#!lua\nreturn ${USE}`,
  writes: "return {redis.call('set', KEYS[1], 'by a script'), redis.pcall('get', ARGV[1])}",
  library: `#!lua name=open
redis.register_function('read', function(KEYS, ARGV) return ${READ} end)
redis.register_function{function_name='use', callback=function(KEYS, ARGV) return ${USE} end, flags={'no-writes'}}`,
};

const play = (name: string, script: string): void =>
  scenario(name, async (runner) => {
    for (const [word, value] of Object.entries(VALUES)) runner.set(word, value);
    await runner.play(script);
  });

play(
  "scripts are routed by whether their declared keys exist",
  `
  a: function load replace $library
  b: function load replace $library
  a: set {b}1 x | set {b}2 y
  ${OPEN}
  a: eval $read 1 {b}1 | eval $read 1 {b}9 | eval $read 2 {b}1 {b}2 | eval $read 2 {b}1 {b}9 | eval $read 2 {b}9 {b}8 | eval $read 2 {b}1 {c}1
  a: fcall read 1 {b}1 | fcall read 1 {b}9 | fcall read 2 {b}1 {b}2 | fcall read 2 {b}1 {b}9 | fcall read 2 {b}9 {b}8 | fcall read 2 {b}1 {c}1
  a: asking | eval $read 1 {b}9 | multi | eval $read 1 {b}1 | get {b}9 | exec | multi | eval $read 1 {b}9 | fcall read 1 {b}9 | exec
  b: eval $read 1 {b}1 | fcall read 1 {b}1 | asking | eval $read 1 {b}1 | asking | fcall read 1 {b}1 | eval $read 1 {b}1
  b: asking | eval $writes 1 {b}5 {b}5 | asking | eval $read 1 {b}5 | asking | eval $read 2 {b}5 {b}6 | asking | fcall read 2 {b}5 {b}6
  b: asking | eval $read 2 {b}6 {b}7 | asking | multi | eval $read 1 {b}5 | fcall read 1 {b}6 | exec | eval $read 1 {b}5
  a- del {b}1 {b}2
  ${CLOSE}
  a: eval $read 1 {b}1 | eval $read 2 {b}1 {b}9 | fcall read 1 {b}1
  b: eval $read 1 {b}5 | eval $read 2 {b}5 {b}6 | fcall read 2 {b}5 {b}6
`,
);

play(
  "undeclared keys are checked on each call",
  `
  a: function load replace $library
  b: function load replace $library
  a: set {b}1 x | set {b}2 y
  ${OPEN}
  a: eval $use 0 get {b}1 | eval $use 0 get {b}9 | eval $use 0 mget {b}1 {b}9 | eval $use 0 mget {b}1 {b}2 | eval $use 0 set {b}9 x
  a: eval $use 1 {b}1 get {b}2 | eval $use 1 {b}1 get {b}9 | eval $use 1 {b}1 get {c}1 | eval $writes 1 {b}1 {b}9 | get {b}1
  a: eval $held 0 get {b}1 | eval $held 0 get {b}9 | eval $held 1 {b}1 get {b}9 | eval $held 1 {b}1 get {c}1
  a: fcall use 0 get {b}1 | fcall use 0 get {b}9 | fcall use 1 {b}1 get {b}9 | fcall_ro use 1 {b}1 mget {b}1 {b}9
  b: eval $use 0 get {b}1 | asking | eval $use 0 get {b}1 | asking | eval $use 1 {b}1 get {b}1 | asking | eval $use 1 {b}1 get {b}2
  b: asking | eval $use 1 {b}5 set {b}5 x | asking | eval $use 1 {b}5 set {b}6 x | asking | eval $use 1 {b}5 mget {b}5 {b}7
  b: asking | fcall use 0 get {b}5 | asking | fcall use 1 {b}5 get {b}5 | asking | fcall use 1 {b}5 get {b}6 | asking | eval $writes 1 {b}7 {b}5
  b: asking | eval $held 1 {b}5 get {b}6 | asking | eval $held 0 get {b}6 | eval $use 0 get {b}5
`,
);
