// Tests the comparison of users from different servers, and the rules that replace a user.
import { expect, test } from "bun:test";
import { parseAddress } from "../../../src/admin/live-cluster.ts";
import { parseUserLines, replacementRules } from "../../../src/admin/users/definitions.ts";
import { differences } from "../../../src/admin/users/differences.ts";

const define = (rules: string) => parseUserLines([`user app ${rules}`]).get("app")!;
const hasName = (name: string): boolean => !/^(waitaof$|@json$|json\.)/.test(name);

test.each([
  ["on >a >b ~x ~y +get +set", "on >b >a ~y ~x -@all +set +get sanitize-payload", ""],
  ["(~a +get) (~b +set)", "(~b +set) (alldbs ~a +get) alldbs", ""],
  ["+get +waitaof (+set +@json)", "+get (+set)", ""],
  ["+get +bf.add", "+get +graph.query", "remove commands bf.add; add rules +graph.query"],
  ["+get +future db=1", "+get", "remove rules +future db=1"],
  ["off nopass", "on >a", "enable; require a password; add 1 password"],
  ["~a &b", "%R~a", "add keys %R~a; remove keys ~a; remove channels &b"],
  ["+select|0", "+select|1", "add commands select|1; remove commands select|0"],
  ["", "(~a +get)", "add selectors (~a get)"],
])("from '%s' to '%s'", (before, after, expected) => {
  expect(differences(define(before), define(after), hasName).join("; ")).toBe(expected);
});

test("a replacement keeps categories as written, hashes passwords and omits commands that the node lacks", () => {
  const rules = replacementRules(define("on >a >b <b +@all -@dangerous +select|0 (~a +waitaof)"), hasName);
  expect(rules.join(" ")).toMatch(
    /^reset resetchannels on \+@all -@dangerous \+select\|0 \(resetchannels ~a \) resetpass #ca9781\w{58}$/,
  );
});

test("a URL is rejected as an address without showing its password", () => {
  expect(() => parseAddress("rediss://admin:secret@127.0.0.1:7001", "")).toThrow(
    /^a URL is not a valid address(?!.*secret)/,
  );
});
