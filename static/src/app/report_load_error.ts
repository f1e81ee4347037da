import type { Services } from "../ui/services";

/** Reports that code which is loaded on demand, with `import()`, has failed to load. */
export function reportLoadError(error: unknown, toasts: Services["toasts"]): void {
  console.error(error);
  const hint = "Check that Zooscope is running, and reload the page.";
  toasts.add("problem", "Part of the page could not be loaded.", hint);
}
