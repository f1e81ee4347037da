// Closes a menu that is a <details> element. Register these as its listeners.

export function closeOnEscape(event: KeyboardEvent): void {
  const details = event.currentTarget as HTMLDetailsElement;
  if (event.key !== "Escape" || !details.open) return;
  event.preventDefault();
  details.open = false;
  details.querySelector("summary")?.focus();
}

/**
 * The menu's content needs `tabindex="-1"`. Safari does not focus a clicked link, but its nearest focusable ancestor.
 * Without one inside the menu, the menu would close before the click reaches the link.
 */
export function closeOnFocusOut(event: FocusEvent): void {
  const details = event.currentTarget as HTMLDetailsElement;
  if (!details.contains(event.relatedTarget as Node | null)) details.open = false;
}
