// Links that invite others to the dashboard or to a class, and their QR codes.
import { html, nothing, svg, type TemplateResult } from "lit";
import qrcode from "qrcode-generator";
import "./invite.css";

/** Converts an invite link for viewers into the link for classroom participants. */
export const participantUrl = (url: string): string => url.replace("/invite/", "/phone/");

/** The QR standard requires a blank margin of this many modules (squares) on each side. */
const MARGIN = 4;

/** Renders a QR code. It is dark on light in both themes, because many cameras cannot read inverted codes. */
export function qr(url: string): TemplateResult {
  // Version 0 picks the smallest size that fits, and "M" is medium error correction.
  const code = qrcode(0, "M");
  code.addData(url);
  code.make();
  const size = code.getModuleCount();
  // Draw a 1 × 1 square for each dark module.
  let path = "";
  for (let y = 0; y < size; y++)
    for (let x = 0; x < size; x++) if (code.isDark(y, x)) path += `M${x + MARGIN} ${y + MARGIN}h1v1h-1z`;
  return html`<svg
    class="qr"
    viewBox="0 0 ${size + 2 * MARGIN} ${size + 2 * MARGIN}"
    role="img"
    aria-label="QR code of the link"
    shape-rendering="crispEdges"
  >
    ${svg`<path d=${path}></path>`}
  </svg>`;
}

/** Warns if other devices cannot reach the URL. */
export function localUrlWarning(url: string, { isLab }: { isLab: boolean }): TemplateResult | typeof nothing {
  const { hostname } = new URL(url);
  if (hostname !== "localhost" && hostname !== "[::1]" && !hostname.startsWith("127.")) return nothing;
  const makeCommand = html` or <code class="nowrap">make demo HOST=0.0.0.0</code>`;
  return html`<p class="qr-local-warning">
    <b>This link works only on this machine.</b> Restart with
    <code class="nowrap">--host 0.0.0.0</code>${isLab ? makeCommand : nothing}.
  </p>`;
}
