import type { ComponentChildren, VNode } from "preact";

interface Props {
  readonly onClick: () => void;
  readonly isDisabled?: boolean;
  readonly kind?: "primary" | "link";
  readonly children: ComponentChildren;
}

/** A button that keeps the keyboard focus when it becomes disabled. */
export function Button({ onClick, isDisabled = false, kind, children }: Props): VNode {
  return (
    <button type="button" class={kind} aria-disabled={isDisabled} onClick={isDisabled ? undefined : onClick}>
      {children}
    </button>
  );
}
