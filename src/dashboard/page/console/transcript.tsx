// The console's commands with their replies, and the question before a destructive command.
import type { VNode } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import type { NodeReply } from "../../console/model.ts";
import { Button } from "../components/button.tsx";
import type { Outcome } from "../hooks/console-session.ts";
import { useDashboard } from "../hooks/dashboard.ts";

interface Props {
  /** Called when the buttons of a question disappear, so that the focus can move on. */
  readonly onAnswered: () => void;
}

export function Transcript({ onAnswered }: Props): VNode {
  const { entries } = useDashboard().consoleSession;
  const log = useRef<HTMLDivElement>(null);
  // A long reply is shown from its start, but a question must be visible to its end.
  useLayoutEffect(() => {
    const block = entries.at(-1)?.outcome.kind === "replies" ? log.current!.lastElementChild : undefined;
    log.current!.scrollTop = block instanceof HTMLElement ? block.offsetTop : log.current!.scrollHeight;
  }, [entries]);
  return (
    <div class="transcript" ref={log} role="log" aria-label="Commands and replies" tabIndex={0}>
      {entries.length === 0 && (
        <p class="empty">Type a command. Tab completes its name, and the up arrow recalls earlier lines.</p>
      )}
      {entries.map(({ id, line, database, outcome }) => (
        <article key={id}>
          <pre class="request">
            <span class="muted">{database > 0 && `[${database}]`}&gt; </span>
            {line}
          </pre>
          <Result outcome={outcome} onAnswered={onAnswered} />
        </article>
      ))}
    </div>
  );
}

function Result({ outcome, onAnswered }: Props & { readonly outcome: Outcome }): VNode {
  switch (outcome.kind) {
    case "running":
      return <p class="small muted">Waiting for the reply…</p>;
    case "confirming":
      return <Question text={outcome.question} onAnswered={onAnswered} />;
    case "replies":
      return <>{outcome.replies.map(Reply)}</>;
    case "failed":
      return <p class="error">{outcome.text}</p>;
    case "cancelled":
      return <p class="small muted">{outcome.text}</p>;
    default:
      return outcome satisfies never;
  }
}

function Reply({ node, redirectedFrom, text, isError, notice }: NodeReply): VNode {
  return (
    <div class="reply">
      <p class="small muted">
        node <b>{node}</b>
        {redirectedFrom !== undefined && `, redirected from ${redirectedFrom}`}
      </p>
      {notice !== undefined && <p class="notice">{notice}</p>}
      <pre class={isError ? "error" : undefined}>{text}</pre>
    </div>
  );
}

function Question({ text, onAnswered }: Props & { readonly text: string }): VNode {
  const { confirm, cancel } = useDashboard().consoleSession;
  const question = useRef<HTMLDivElement>(null);
  // The question gets the focus, not the Confirm button, so that a repeated Enter confirms nothing.
  useLayoutEffect(() => question.current!.focus(), []);
  function answer(choice: () => void): void {
    choice();
    onAnswered();
  }
  return (
    <div
      class="notice row question"
      ref={question}
      role="alertdialog"
      aria-label={text}
      tabIndex={-1}
      onKeyDown={({ key }) => key === "Escape" && answer(cancel)}
    >
      <p class="grow">{text}</p>
      <Button kind="primary" onClick={() => answer(confirm)}>
        Confirm
      </Button>
      <Button onClick={() => answer(cancel)}>Cancel</Button>
    </div>
  );
}
