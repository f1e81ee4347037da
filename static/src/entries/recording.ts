// The entry point of a recording file: a standalone HTML page that replays embedded data without a backend.
import { start } from "../app/start";
import { formatTimestamp } from "../format/times";
import { RecordingFile } from "../playback/recording_file";

/** By default, playback starts this long after the first event, so that the event is already visible. */
const EVENT_DISPLAY_DELAY_MS = 500;

/** Returns the time just after the first event of the recording from `from` to `to`, or `to` if it has no events. */
function getDefaultStartAt(events: readonly { at: number }[], from: number, to: number): number {
  const timesAfterEvents = events.filter(({ at }) => at > from).map(({ at }) => at + EVENT_DISPLAY_DELAY_MS);
  return Math.min(to, ...timesAfterEvents);
}

async function play(root: HTMLElement, data: Element): Promise<void> {
  const file = await RecordingFile.read(data.textContent ?? "");
  data.remove();
  if (!file) return;
  const { cluster, from, to, label, at: requestedStartAt, overview } = file.header;
  document.title = `${cluster}, recorded ${formatTimestamp(from)} · Zooscope`;
  root.dataset["label"] = label;
  start(root, {
    // There is no backend, so the WebSocket is replaced with a stub that never connects.
    socket: () => ({ send: () => false, start: () => {}, state: { kind: "refused", since: to, reason: "" } }),
    // Time stands still at the end of the recording.
    clock: {
      addSample: () => {},
      get offset() {
        return to - Date.now();
      },
    },
    fetch: file.fetch,
    recordingStartAt: requestedStartAt ?? getDefaultStartAt(overview.marks, from, to),
  });
}

const root = document.querySelector<HTMLElement>("#app");
const data = document.querySelector("#recording");
if (root && data) void play(root, data);
