/**
 * Copies text to the clipboard, and returns whether that succeeded. Over plain HTTP, where the Clipboard API is
 * missing, it falls back to selecting the text in a hidden field.
 */
export async function copyToClipboard(text: string): Promise<boolean> {
  try {
    await navigator.clipboard.writeText(text);
    return true;
  } catch {
    return copyBySelection(text);
  }
}

function copyBySelection(text: string): boolean {
  const textarea = document.createElement("textarea");
  textarea.value = text;
  textarea.className = "visually-hidden";
  textarea.setAttribute("aria-hidden", "true");
  const previousFocus = document.activeElement;
  // While dialogs are open, nothing outside the topmost one can be selected.
  const topmostDialog = [...document.querySelectorAll("dialog[open]")].at(-1);
  (topmostDialog ?? document.body).append(textarea);
  textarea.select();
  let wasCopied = false;
  try {
    wasCopied = document.execCommand("copy");
  } catch {
    // The browser does not support the command.
  }
  textarea.remove();
  if (previousFocus instanceof HTMLElement) previousFocus.focus();
  return wasCopied;
}
