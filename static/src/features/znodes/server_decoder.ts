import type { ReactiveController } from "lit";
import { type DecodedData, parseDecodedData } from "../../api/decoded_data";
import { CONTROL_CHARACTER, type DataContent } from "../../format/content";
import type { ErrorInfo } from "../../live/protocol";
import type { AppComponent } from "../../ui/app_component";

export interface DecodeInput {
  path: string;
  /** The complete data in base64, or null if the page has only a preview. */
  data: string | null;
  mzxid: string;
  /** The ID of the decoder, which selects the format that the data is interpreted as. */
  decoder: string;
}

/** Limits the request rate, because a busy znode can update 20 times per second. */
const MIN_REQUEST_INTERVAL_MS = 400;

/**
 * Values up to this length (about 40 KB of data) are sent in the request. For larger values, the request has only the
 * path, and Zooscope's web server fetches the data.
 */
const MAX_UPLOAD_BASE64_LENGTH = 56_000;

/** Text that matches one of these may be in a format that the server can decode or highlight. */
const DECODABLE_TEXT_PATTERNS = [
  /^\s*</, // XML
  /^\s*---/, // YAML document
  /^[ \t]*[\w.$/"'-]+[ \t]*(?:=|:(?:\s|$))/m, // Properties or a YAML mapping
  /^\s*- /m, // YAML list
  /^\s*[A-Za-z0-9+/_\s-]{12,}=*\s*$/, // Base64 or hex
  /^\s*[+-]?\d{9,20}\s*$/, // Timestamp
  /%[0-9A-Fa-f]{2}/, // Percent-encoding
  /\?[^\s]*&/, // Query string
];

/** Whether the server's decoders might produce something more readable than the browser can. */
export function needsServerDecoding(content: DataContent, isTruncated: boolean, hasPlugins: boolean): boolean {
  // `text` is null if the data is binary, and `json` is null unless the data is JSON.
  const { text, json, bytes } = content;
  if (!bytes.length) return false;
  if (isTruncated || hasPlugins || text === null) return true;
  if (json !== null) return false;
  return CONTROL_CHARACTER.test(text) || DECODABLE_TEXT_PATTERNS.some((pattern) => pattern.test(text));
}

/** Asks Zooscope's web server to decode a znode's latest data. Requests are rate limited and run one at a time. */
export class ServerDecoder implements ReactiveController {
  private latestInput: DecodeInput | null = null;
  private response: { input: DecodeInput; decoded: DecodedData | null; problem: ErrorInfo | null } | null = null;
  private isBusy = false;
  private lastRequestMs = -Infinity;

  /** `getInput` is evaluated before each render. It returns null if there is nothing to decode. */
  constructor(
    private readonly host: AppComponent,
    private readonly getInput: () => DecodeInput | null,
  ) {
    host.addController(this);
  }

  /** The decoded data. To avoid flicker, the previous result is kept while newer data is being decoded. */
  get value(): DecodedData | null {
    return this.response && isSameSource(this.response.input, this.latestInput) ? this.response.decoded : null;
  }

  get problem(): ErrorInfo | null {
    return this.response && isSameInput(this.response.input, this.latestInput) ? this.response.problem : null;
  }

  hostUpdate(): void {
    const input = this.getInput();
    if (input && isSameInput(input, this.latestInput)) return;
    this.latestInput = input;
    if (input && !this.isBusy) void this.decodeLatest();
  }

  hostDisconnected(): void {
    this.latestInput = null;
  }

  /** Decodes `latestInput` until the result is up to date. The host can replace or clear it during either `await`. */
  private async decodeLatest(): Promise<void> {
    this.isBusy = true;
    while (this.latestInput) {
      const delayMs = this.lastRequestMs + MIN_REQUEST_INTERVAL_MS - performance.now();
      if (delayMs > 0) await new Promise((resolve) => setTimeout(resolve, delayMs));
      const input: DecodeInput | null = this.latestInput;
      if (!input) break;
      await this.decode(input);
      if (isSameInput(input, this.latestInput)) break;
    }
    this.isBusy = false;
  }

  private async decode(input: DecodeInput): Promise<void> {
    const { path, data, decoder } = input;
    const { api } = this.host.services;
    this.lastRequestMs = performance.now();
    const outcome =
      data === null || data.length > MAX_UPLOAD_BASE64_LENGTH
        ? await api.request("GET", "/api/decoded", { query: { path, as: decoder } })
        : await api.request("POST", "/api/decode", {
            body: { data: { encoding: "base64", value: data }, path, as: decoder },
          });
    if (!isSameSource(input, this.latestInput)) return;
    this.response = { input, decoded: outcome.ok ? parseDecodedData(outcome.value) : null, problem: outcome.problem };
    this.host.requestUpdate();
  }
}

/** Whether two inputs are for the same znode and decoder, even if the data has changed. */
function isSameSource(left: DecodeInput, right: DecodeInput | null): boolean {
  return left.path === right?.path && left.decoder === right.decoder;
}

function isSameInput(left: DecodeInput, right: DecodeInput | null): boolean {
  return isSameSource(left, right) && left.mzxid === right?.mzxid && left.data === right.data;
}
