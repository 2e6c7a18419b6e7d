// Tests that a missing or wrong upward link is detected at compile time or when the node is constructed.
import { expect, spyOn, test } from "bun:test";
import { readFileSync } from "node:fs";
import { UpwardLinks } from "../../../../src/server/base/upward-links.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode } from "../../../support/node.ts";
import { ROOT } from "../../../support/servers.ts";
import { sourcesBelow } from "../../../support/sources.ts";

const scope = fileScope();

class Lower {
  higher!: { flush(): void };
  cluster: object | undefined;
}

const nameOf = (owner: object, field: string) => `${owner.constructor.name}.${field}`;

/** Constructs a node without connecting the link `skipped`. Returns the names of all links. */
function constructNode(skipped?: string): string[] {
  const { connect } = UpwardLinks.prototype;
  const names: string[] = [];
  using _ = spyOn(UpwardLinks.prototype, "connect").mockImplementation(function (
    this: UpwardLinks,
    ...args: Parameters<UpwardLinks["connect"]>
  ) {
    const name = nameOf(args[0], args[1]);
    names.push(name);
    if (name !== skipped) connect.apply(this, args);
  } as UpwardLinks["connect"]);
  bareNode(scope);
  return names;
}

test("a node cannot be constructed if any one link is missing", () => {
  const names = constructNode();
  expect(names).toContain("Admission.snapshots");
  for (const name of names)
    expect(() => constructNode(name)).toThrow(new Error(`upward links are not connected: ${name}`));
});

test("every public field that the compiler assumes to be assigned is a checked link", () => {
  const fields = sourcesBelow("src/server").flatMap((file) => {
    const classes = readFileSync(`${ROOT}${file}`, "utf8")
      .split(/^(?:export )?class /m)
      .slice(1);
    return classes.flatMap((text) =>
      Array.from(text.matchAll(/^ {2}(\w+)!:/gm), ([, field]) => `${/^\w+/.exec(text)![0]}.${field}`),
    );
  });
  const links = constructNode();
  expect(fields).toContain("RequestContext.server");
  expect(fields.filter((field) => !links.includes(field))).toEqual([]);
});

test("an optional link must be connected too, if only to undefined", () => {
  const [links, lower, higher] = [new UpwardLinks(), new Lower(), { flush() {} }];
  links.declare(lower, "higher");
  links.declare(lower, "cluster");
  expect(() => links.verify()).toThrow("Lower.higher, Lower.cluster");
  links.connect(lower, "higher", higher);
  expect(lower.higher).toBe(higher);
  expect(() => links.verify()).toThrow("not connected: Lower.cluster");
  links.connect(lower, "cluster", undefined);
  expect(() => links.verify()).not.toThrow();
});

test("a link must be declared, and can be connected only once", () => {
  const [links, lower] = [new UpwardLinks(), new Lower()];
  const connect = () => links.connect(lower, "cluster", {});
  expect(connect).toThrow("Lower.cluster is undeclared or already connected");
  links.declare(lower, "cluster");
  connect();
  expect(connect).toThrow("Lower.cluster is undeclared or already connected");
});

/** Never called: `bun run check` fails if the compiler accepts one of these calls. */
export function rejectedByTheCompiler(links: UpwardLinks, lower: Lower): void {
  // @ts-expect-error the field does not exist
  links.declare(lower, "other");
  // @ts-expect-error the target lacks `flush`
  links.connect(lower, "higher", {});
  // @ts-expect-error the link is required
  links.connect(lower, "higher", undefined);
}
