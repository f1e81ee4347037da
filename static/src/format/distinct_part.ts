/**
 * Returns the index of the word or number in which `text` first differs from its most similar sibling, or 0 if it has
 * no siblings. For "service-billing" next to "service-backup", that is the index of "billing".
 */
export function findDistinctPart(text: string, siblings: readonly string[]): number {
  let commonLength = 0;
  for (const sibling of siblings)
    if (sibling !== text) commonLength = Math.max(commonLength, commonPrefixLength(text, sibling));
  // Back up to the start of that word or number, by at most 12 characters.
  const partialWord = /(\p{L}{0,12}|\d{0,12})$/u.exec(text.slice(0, commonLength))![0];
  return commonLength - partialWord.length;
}

function commonPrefixLength(left: string, right: string): number {
  let length = 0;
  while (length < left.length && left[length] === right[length]) length++;
  return length;
}
