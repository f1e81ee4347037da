/** How long the object URL stays valid. This is long enough for any browser to save the file. */
const REVOKE_URL_DELAY_MS = 600_000;

/** Saves a downloaded response under the name in its headers, and returns that name. */
export function saveFile(file: Blob, headers: Headers): string {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(file);
  link.download = parseFileName(headers.get("Content-Disposition") ?? "");
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), REVOKE_URL_DELAY_MS);
  return link.download;
}

/** Reads the file name from a Content-Disposition header. Non-ASCII names are percent-encoded. */
export function parseFileName(disposition: string): string {
  const encoded = /filename\*=utf-8''([^;]+)/i.exec(disposition)?.[1];
  return encoded ? decodeURIComponent(encoded) : (/filename="([^"]+)"/.exec(disposition)?.[1] ?? "zooscope");
}
