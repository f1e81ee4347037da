// The entry point of a recording file: a standalone HTML page that replays embedded data without a backend.
import { start } from "../app/start";
import { formatTimestamp } from "../format/times";
import { RecordingFile } from "../playback/recording_file";

/** By default, playback starts this long after the first event, so that the event is already visible. */
const EVENT_DISPLAY_DELAY_MS = 500;

async function play(root: HTMLElement, data: Element): Promise<void> {
  const file = await RecordingFile.read(data.textContent ?? "");
  data.remove();
  if (!file) return;
  // `from` and `to` are the recorded time range. `overview.marks` lists the events.
  const { cluster, from, to, label, at: requestedStartAt, overview } = file.header;
  document.title = `${cluster}, recorded ${formatTimestamp(from)} · Zooscope`;
  root.dataset["label"] = label;
  const eventTimes = overview.marks.filter((mark) => mark.at > from).map((mark) => mark.at);
  const afterFirstEvent = Math.min(...eventTimes) + EVENT_DISPLAY_DELAY_MS; // Infinity if there are no events.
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
    recordingStartAt: requestedStartAt ?? Math.min(afterFirstEvent, to),
  });
}

const root = document.querySelector<HTMLElement>("#app");
const data = document.querySelector("#recording");
if (root && data) void play(root, data);
