// Computes a command's ACL categories from its group, its flags and the explicit additions and removals in
// its table entry.
import type { AclCategory, CommandSpec, Group } from "./row.ts";
import { aclCategories } from "./row.ts";
import type { Row } from "./table.ts";

/** The category that each command group implies. Groups that are not listed imply none. */
const ofGroup: Partial<Record<Group, AclCategory>> = {
  bf: "bloom",
  bitmap: "bitmap",
  cf: "cuckoo",
  cms: "cms",
  connection: "connection",
  generic: "keyspace",
  geo: "geo",
  hash: "hash",
  hyperloglog: "hyperloglog",
  json: "json",
  list: "list",
  pubsub: "pubsub",
  scripting: "scripting",
  search: "search",
  set: "set",
  "sorted-set": "sortedset",
  stream: "stream",
  string: "string",
  tdigest: "tdigest",
  timeseries: "timeseries",
  topk: "topk",
  transactions: "transaction",
};

/** Returns the command's categories without the `@` prefix, in COMMAND INFO order. */
export function categoriesOf(row: Row): readonly AclCategory[] {
  const categories = categorySetOf(row);
  return aclCategories.filter((category) => categories.has(category));
}

/** Like `categoriesOf`, but unordered and faster. */
export function categorySetOf({ command, group }: Row): ReadonlySet<AclCategory> {
  const implied = new Set<AclCategory>(flagCategories(command, group));
  const groupCategory = ofGroup[group];
  // A container command such as CLIENT does not get its group's category. Only its subcommands do.
  if (groupCategory !== undefined && command.subcommands === undefined) implied.add(groupCategory);
  for (const category of command.categories ?? []) {
    if (category.startsWith("-")) implied.delete(category.slice(1) as AclCategory);
    else implied.add(category as AclCategory);
  }
  return implied;
}

function flagCategories({ flags }: CommandSpec, group: Group): AclCategory[] {
  const categories: AclCategory[] = [];
  // Redis's modules declare their categories, so their commands are in @fast or @slow only if the row adds that.
  if (!flags.includes("module")) categories.push(flags.includes("fast") ? "fast" : "slow");
  if (flags.includes("write")) categories.push("write");
  // Read-only script commands are not in @read: the commands that a script calls determine what it reads.
  if (flags.includes("readonly") && group !== "scripting") categories.push("read");
  if (flags.includes("admin")) categories.push("admin", "dangerous");
  if (flags.includes("pubsub")) categories.push("pubsub");
  if (flags.includes("blocking")) categories.push("blocking");
  return categories;
}
