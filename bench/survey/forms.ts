// Lists all forms, and finds the commands that lack one.
import { families } from "../../src/commands/families.ts";
import type { Group } from "../../src/commands/row.ts";
import { COLLECTION_FORMS } from "./collection-forms.ts";
import { type Form, parseTemplate } from "./form.ts";
import { KEY_FORMS } from "./key-forms.ts";
import { MODULE_FORMS } from "./module-forms.ts";
import { SERVER_FORMS } from "./server-forms.ts";

export const FORMS: readonly Form[] = [...KEY_FORMS, ...COLLECTION_FORMS, ...SERVER_FORMS, ...MODULE_FORMS];

/** Most commands of these groups are for operators, so only the usual ones have a form. */
const OPTIONAL_GROUPS: ReadonlySet<Group> = new Set(["cluster", "connection", "sentinel", "server"]);

/** The commands that have no form, with the reason. HELP subcommands have none either. */
export const UNMEASURED: Readonly<Record<string, string>> = {
  migrate: "needs a second server",
  waitaof: "waits for a disk",
  waitbucket: "waits for a bucket",
  "ft.cursor": "needs the previous reply",
  "script|kill": "needs a busy script",
  "function|kill": "needs a busy script",
  "script|debug": "for debugging",
  pfdebug: "for debugging",
  pfselftest: "for debugging",
  xidmprecord: "for the AOF",
};

/** Returns the full names of the commands that need a form, and that none of `forms` measures. */
export function commandsWithoutForm(forms: readonly Form[]): string[] {
  const requests = forms.flatMap((form) => parseTemplate(form.requests.toLowerCase()));
  const measured = new Set(requests.flatMap(([name, subcommand]) => [name, `${name}|${subcommand}`]));
  return families
    .filter(({ group }) => !OPTIONAL_GROUPS.has(group))
    .flatMap(({ rows }) => rows)
    .flatMap(({ name, subcommands }) => subcommands?.map((each) => `${name}|${each.name}`) ?? [name])
    .filter((name) => !measured.has(name) && !name.endsWith("|help") && !Object.hasOwn(UNMEASURED, name));
}
