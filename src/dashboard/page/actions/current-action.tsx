// The plan, confirmation and progress of the latest action.
import type { VNode } from "preact";
import { useEffect, useRef } from "preact/hooks";
import type { ActionPhase, ActionState } from "../../protocol.ts";
import { Button } from "../components/button.tsx";
import { Card } from "../components/card.tsx";
import { Problems } from "../components/problems.tsx";
import { Status } from "../components/status.tsx";
import { useRequest } from "../hooks/request.ts";
import type { Condition } from "../model/conditions.ts";

const PHASES: Readonly<Record<ActionPhase["kind"], Condition>> = {
  planning: { tone: "neutral", text: "Planning" },
  confirming: { tone: "warning", text: "Needs confirmation" },
  running: { tone: "neutral", text: "Running" },
  done: { tone: "good", text: "Done" },
  cancelled: { tone: "neutral", text: "Cancelled" },
  failed: { tone: "bad", text: "Failed" },
};

export function CurrentAction({ id, title, output, phase }: ActionState): VNode {
  const { run, isPending, error } = useRequest<object>();
  const log = useRef<HTMLPreElement>(null);
  // The plan gets the focus, not the Confirm button, so that a repeated Enter confirms nothing.
  useEffect(() => {
    if (phase.kind === "confirming") log.current!.focus();
  }, [phase.kind]);
  useEffect(() => {
    if (phase.kind !== "planning" && phase.kind !== "confirming")
      log.current!.scrollTop = log.current!.scrollHeight;
  }, [output, phase.kind]);

  function send(request: Parameters<typeof run>[0]): void {
    // The button that has the focus is about to disappear.
    log.current!.focus();
    void run(request);
  }
  const answer = (isConfirmed: boolean): void => send((call) => call("answer", { id, isConfirmed }));

  return (
    <Card
      title={title}
      tools={
        <>
          <p role="status">
            <Status {...PHASES[phase.kind]} />
          </p>
          {(phase.kind === "planning" || phase.kind === "running") && (
            <Button isDisabled={isPending} onClick={() => send((call) => call("interrupt", { id }))}>
              Stop
            </Button>
          )}
        </>
      }
    >
      <pre class="scroller" ref={log} tabIndex={0} role="group" aria-label="Plan and output">
        {output}
      </pre>
      {phase.kind === "confirming" && (
        <div class="row">
          <b class="grow">{phase.question}</b>
          <Button kind="primary" isDisabled={isPending} onClick={() => answer(true)}>
            Confirm
          </Button>
          <Button isDisabled={isPending} onClick={() => answer(false)}>
            Cancel
          </Button>
        </div>
      )}
      {phase.kind === "running" && phase.progress !== undefined && (
        <label class="small">
          {phase.progress.text}
          <progress value={phase.progress.fraction} />
        </label>
      )}
      <Problems error={phase.kind === "failed" ? phase.reason : error} />
    </Card>
  );
}
