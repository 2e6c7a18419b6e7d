// The command line: a combobox that completes command names, recalls earlier lines and shows a command's syntax.
import type { RefObject, VNode } from "preact";
import { useId, useLayoutEffect, useState } from "preact/hooks";
import type { CommandHelp } from "../../console/model.ts";
import { Button } from "../components/button.tsx";
import { useDashboard } from "../hooks/dashboard.ts";
import { completionsOf, helpFor } from "../model/completion.ts";

interface Props {
  readonly input: RefObject<HTMLInputElement | null>;
  readonly commands: readonly CommandHelp[];
  readonly onSubmit: (line: string) => void;
}

interface State {
  /** What the user typed. It returns when the user leaves the history. */
  readonly draft: string;
  /** The index of the recalled line, or -1. */
  readonly recalled: number;
  /** The index of the highlighted completion, or -1. */
  readonly active: number;
  readonly isListOpen: boolean;
}

const EMPTY: State = { draft: "", recalled: -1, active: -1, isListOpen: false };

export function Prompt({ input, commands, onSubmit }: Props): VNode {
  const { history, entries, isBusy, cancel } = useDashboard().consoleSession;
  const [state, setState] = useState(EMPTY);
  const id = useId();
  const { draft, recalled, active, isListOpen } = state;
  const line = history[recalled] ?? draft;
  const completions = isListOpen ? completionsOf(commands, line) : [];
  const highlighted = completions[active];
  const help = highlighted ?? helpFor(commands, line);
  useLayoutEffect(() => input.current!.focus(), []);
  useLayoutEffect(
    () => document.getElementById(`${id}-${active}`)?.scrollIntoView({ block: "nearest" }),
    [active],
  );

  const edit = (text: string): void => setState({ ...EMPTY, draft: text, isListOpen: true });
  const complete = ({ name }: CommandHelp): void => edit(`${name} `);
  const closeList = (): void => setState((current) => ({ ...current, active: -1, isListOpen: false }));

  function submit(): void {
    if (isBusy || line.trim() === "") return;
    onSubmit(line);
    setState(EMPTY);
  }

  /** @param step 1 for down, -1 for up */
  function move(step: number): void {
    const { length } = completions;
    if (length > 0)
      setState({ ...state, active: ((active < 0 && step < 0 ? 0 : active) + step + length) % length });
    else setState({ ...EMPTY, draft, recalled: Math.max(-1, Math.min(history.length - 1, recalled - step)) });
  }

  function onKeyDown(event: KeyboardEvent): void {
    const { key, shiftKey, isComposing } = event;
    if (isComposing) return;
    if (key === "ArrowDown" || key === "ArrowUp") move(key === "ArrowDown" ? 1 : -1);
    else if (key === "Tab" && !shiftKey && completions.length > 0) complete(highlighted ?? completions[0]!);
    else if (key === "Enter") (highlighted === undefined ? submit : () => complete(highlighted))();
    else if (key === "Escape") (completions.length > 0 ? closeList : cancel)();
    else return;
    event.preventDefault();
  }

  const isRunning = entries.at(-1)?.outcome.kind === "running";
  return (
    <div class="prompt">
      <input
        ref={input}
        type="text"
        class="code"
        role="combobox"
        aria-label="Command"
        aria-autocomplete="list"
        aria-expanded={completions.length > 0}
        aria-controls={`${id}-list`}
        aria-activedescendant={highlighted && `${id}-${active}`}
        aria-describedby={`${id}-hint`}
        placeholder="GET user:42"
        spellcheck={false}
        autocapitalize="off"
        autocomplete="off"
        autocorrect="off"
        value={line}
        onInput={(event) => edit(event.currentTarget.value)}
        onKeyDown={onKeyDown}
        onBlur={closeList}
      />
      <Button isDisabled={isBusy && !isRunning} onClick={isRunning ? cancel : submit}>
        {isRunning ? "Stop" : "Run"}
      </Button>
      <ul
        id={`${id}-list`}
        role="listbox"
        aria-label="Completions"
        tabIndex={-1}
        hidden={completions.length === 0}
        onMouseDown={(event) => event.preventDefault()} // the input keeps the focus
      >
        {completions.map((each, i) => (
          <li
            key={each.name}
            id={`${id}-${i}`}
            role="option"
            aria-selected={i === active}
            onClick={() => complete(each)}
          >
            <code>{each.name}</code> <span class="small muted">{each.summary}</span>
          </li>
        ))}
      </ul>
      <div id={`${id}-hint`} class="hint small muted">
        <code>
          <b>{help?.name}</b> {help?.syntax}
        </code>
        <p>{help?.summary}</p>
      </div>
    </div>
  );
}
