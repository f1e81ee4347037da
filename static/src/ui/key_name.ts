/** Returns `event.key`, except that a letter with Shift is named as in "Shift+E", whatever the state of Caps Lock. */
export function getKeyName({ key, shiftKey }: KeyboardEvent): string {
  return shiftKey && /^[a-z]$/i.test(key) ? `Shift+${key.toUpperCase()}` : key;
}

/**
 * Returns whether the key is Ctrl or Cmd with the lowercase `letter`, whatever the state of Caps Lock. The position of
 * the key counts only for another script, such as Cyrillic, because Latin layouts such as Dvorak move the letters.
 */
export function isCtrlLetter(
  { key, code, ctrlKey, metaKey, altKey, shiftKey }: KeyboardEvent,
  letter: string,
): boolean {
  if (!(ctrlKey || metaKey) || altKey || shiftKey) return false;
  const isOtherScript = /^(?!\p{Script=Latin})[\p{L}\p{M}]$/u.test(key);
  return isOtherScript ? code === `Key${letter.toUpperCase()}` : key.toLowerCase() === letter;
}
