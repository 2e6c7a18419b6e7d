import { useLayoutEffect, useState } from "preact/hooks";

export type Theme = "light" | "dark";

const prefersDark = matchMedia("(prefers-color-scheme: dark)");

/** Applies the system's theme, and returns a function that switches to the other theme. */
export function useTheme(): [theme: Theme, toggle: () => void] {
  const [isDark, setDark] = useState(prefersDark.matches);
  const theme = isDark ? "dark" : "light";
  useLayoutEffect(() => {
    const onChange = (): void => setDark(prefersDark.matches);
    prefersDark.addEventListener("change", onChange);
    return () => prefersDark.removeEventListener("change", onChange);
  }, []);
  useLayoutEffect(() => {
    document.documentElement.dataset["theme"] = theme;
  }, [theme]);
  return [theme, () => setDark(!isDark)];
}

/** Reads a custom property of styles/theme.css, for drawing on a canvas. */
export function themeValue(property: string): string {
  return getComputedStyle(document.documentElement).getPropertyValue(property);
}
