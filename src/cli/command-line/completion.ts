// Generates the bash, zsh and fish scripts that `slotmesh completion` prints. Each script lists all
// subcommands, flags and directives itself, because starting a JavaScript runtime on every press of Tab would
// be too slow.
import { DESCRIPTIONS } from "../../config/descriptions.ts";
import { DIRECTIVES, type Name } from "../../config/directives.ts";
import { type Command, commandEntries, flagsOf, type Shell } from "./commands.ts";

/** A completion candidate and its description. */
type Offer = readonly [word: string, about: string];

const commands: readonly Offer[] = commandEntries.map(([name, { summary }]) => [name, summary]);
/** Directives that slotmesh implements. Those that it only accepts and ignores are not offered. */
const directives: readonly Offer[] = (Object.keys(DIRECTIVES) as Name[])
  .filter((name) => DIRECTIVES[name].supported === true)
  .map((name) => [`--${name}`, DESCRIPTIONS[name]]);
const plain = (words: readonly string[]): readonly Offer[] => words.map((word) => [word, ""]);

const inQuotes = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`;

/**
 * Returns shell code, valid in bash and zsh, that fills the array `offers` with completion candidates. The
 * array stays empty where the shell should complete file names. `$line` contains the subcommand, the previous
 * word and the current word, separated by spaces.
 */
function caseStatement(format: (offer: Offer) => string): string {
  const branch = (pattern: string, offers: readonly Offer[]): string =>
    offers.length === 0
      ? ""
      : `    ${pattern}) offers=(${offers.map((offer) => inQuotes(format(offer))).join(" ")}) ;;\n`;
  const branches = commandEntries.flatMap(([name, command]) => {
    const flags = flagsOf(command);
    const values = flags.flatMap(([flag, { choices }]) =>
      choices === undefined ? [] : branch(`'${name} --${flag} '*`, plain(choices)),
    );
    const own = flags.map(([flag, { about }]): Offer => [`--${flag}`, about]);
    return [
      ...values,
      branch(`'${name} '*' -'*`, own),
      branch(`'${name} ${name} '*`, Object.entries(command.words ?? {})),
    ];
  });
  const directiveCommands = commandEntries.filter(([, { takesDirectives }]) => takesDirectives);
  const directivePattern = directiveCommands.map(([name]) => `'${name} '*' -'*`).join("|");
  const more = directives.map((offer) => inQuotes(format(offer))).join(" ");
  return `  case "$line" in
${branch("' '*", commands)}${branches.join("")}  esac
  case "$line" in
    ${directivePattern}) offers+=(${more}) ;;
  esac
`;
}

function bash(): string {
  return `# source <(slotmesh completion bash)
_slotmesh() {
  local word=\${COMP_WORDS[COMP_CWORD]} command=\${COMP_WORDS[1]} offers=()
  ((COMP_CWORD == 1)) && command=
  if [[ $command == run && "\${COMP_WORDS[*]:0:COMP_CWORD} " == *' -- '* ]]; then
    COMPREPLY=()
    [[ \${COMP_WORDS[COMP_CWORD - 1]} == -- ]] && COMPREPLY=($(compgen -c -- "$word"))
    return 0
  fi
  local line="$command \${COMP_WORDS[COMP_CWORD - 1]} $word"
${caseStatement(([word]) => word)}  COMPREPLY=($(compgen -W "\${offers[*]}" -- "$word"))
}
complete -o default -F _slotmesh slotmesh
`;
}

function zsh(): string {
  return `#compdef slotmesh
# source <(slotmesh completion zsh), after compinit
_slotmesh() {
  local command=$words[2]
  local -a offers
  ((CURRENT == 2)) && command=
  local separator=\${words[(i)--]}
  if [[ $command == run ]] && ((separator < CURRENT)); then
    shift $separator words
    ((CURRENT -= separator))
    _normal
    return
  fi
  local line="$command $words[CURRENT-1] $words[CURRENT]"
${caseStatement(([word, about]) => (about === "" ? word : `${word}:${about}`))}  if (($#offers)); then _describe slotmesh offers; else _files; fi
}
if [[ $funcstack[1] == _slotmesh ]]; then _slotmesh "$@"; else compdef _slotmesh slotmesh; fi
`;
}

function fish(): string {
  const quoted = (text: string): string => `'${text.replaceAll(/[\\']/g, "\\$&")}'`;
  const line = (condition: string, what: string, about: string): string =>
    `complete -c slotmesh -n ${quoted(condition)} ${what} -d ${quoted(about)}\n`;
  const after = (names: readonly string[]): string => `__fish_seen_subcommand_from ${names.join(" ")}`;
  const ownOf = ([name, command]: readonly [string, Command]): string[] => [
    ...Object.entries(command.words ?? {}).map(([word, about]) =>
      line(after([name]), `-x -a ${word}`, about),
    ),
    ...flagsOf(command).map(([flag, { value, choices, about }]) => {
      const values = choices === undefined ? "-r" : `-x -a ${quoted(choices.join(" "))}`;
      return line(after([name]), value === undefined ? `-l ${flag}` : `-l ${flag} ${values}`, about);
    }),
  ];
  const directiveCommands = commandEntries
    .filter(([, { takesDirectives }]) => takesDirectives)
    .map(([name]) => name);
  return [
    "# slotmesh completion fish | source\n",
    ...commands.map(([name, about]) => line("__fish_use_subcommand", `-x -a ${name}`, about)),
    ...commandEntries.flatMap(ownOf),
    ...directives.map(([flag, about]) => line(after(directiveCommands), `-l ${flag.slice(2)} -r`, about)),
  ].join("");
}

export const completionFor = { bash, zsh, fish } satisfies Record<Shell, () => string>;
