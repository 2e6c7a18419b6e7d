import type { ComponentChildren, VNode } from "preact";
import type { ActionRequest } from "../../protocol.ts";
import { useDashboard } from "../hooks/dashboard.ts";
import { useRequest } from "../hooks/request.ts";
import { Button } from "./button.tsx";
import { Problems } from "./problems.tsx";

interface Props {
  /** Undefined if there is nothing to act on. */
  readonly request: ActionRequest | undefined;
  readonly children: ComponentChildren;
}

/** Asks for the plan of an action, and opens the view that shows the plan. */
export function PlanButton({ request, children }: Props): VNode {
  const { permissions, action } = useDashboard();
  const { run, isPending, error } = useRequest<void>();
  const isBusy =
    isPending || (action !== null && ["planning", "confirming", "running"].includes(action.phase.kind));
  const plan = (): Promise<void> =>
    run(async (call) => {
      await call("plan", request!);
      location.hash = "#actions";
    });
  return (
    <>
      <Button isDisabled={isBusy || !permissions.canChange || request === undefined} onClick={plan}>
        {children}
      </Button>
      <Problems error={error} />
    </>
  );
}
