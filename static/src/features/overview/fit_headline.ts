/** Largest first. A sentence that does not fit at the smallest size scrolls. */
const FONT_SIZES_PX = [19, 18, 17, 16, 15, 14];

/**
 * Sets `--fitted-font-size` to the largest size at which the headline does not overflow. The style sheet uses that size
 * only on phones, where the headline has a fixed height.
 */
export function fitHeadline(headline: HTMLElement): void {
  for (const size of FONT_SIZES_PX) {
    headline.style.setProperty("--fitted-font-size", `${size}px`);
    if (headline.scrollHeight <= headline.clientHeight) return;
  }
}
