import type { RefObject } from "preact";
import { useEffect, useState } from "preact/hooks";

/** Returns an element's width in CSS pixels. It is 0 before the first layout and while the element is hidden. */
export function useWidth(element: RefObject<Element | null>): number {
  const [width, setWidth] = useState(0);
  useEffect(() => {
    const observer = new ResizeObserver(([entry]) => setWidth(Math.floor(entry!.contentRect.width)));
    observer.observe(element.current!);
    return () => observer.disconnect();
  }, [element]);
  return width;
}
