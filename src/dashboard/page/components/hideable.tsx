import type { ComponentChildren, VNode } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";

interface Props {
  readonly isHidden: boolean;
  readonly children: ComponentChildren;
}

/** Hides content temporarily. It returns with what the user had typed, and with the keyboard focus. */
export function Hideable({ isHidden, children }: Props): VNode {
  const focused = useRef<HTMLElement>(null);
  useLayoutEffect(() => {
    if (!isHidden && document.activeElement === document.body) focused.current?.focus();
  }, [isHidden]);
  return (
    <div
      class="stack"
      hidden={isHidden}
      onFocusIn={({ target }) => (focused.current = target as HTMLElement)}
    >
      {children}
    </div>
  );
}
