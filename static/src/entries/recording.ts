// The entry point of a recording file: a standalone HTML page that replays embedded data without a backend.
import { showCourse } from "../app/course";
import { isBrowserSupported, start } from "../app/start";
import { formatTimestamp } from "../format/times";
import { readCourse, RecordingFile } from "../playback/recording_file";

/** By default, playback starts this long after the first event, so that the event is already visible. */
const EVENT_DISPLAY_DELAY_MS = 500;

/** Returns the time just after the first event of the recording from `from` to `to`, or `to` if it has no events. */
function getDefaultStartAt(events: readonly { at: number }[], from: number, to: number): number {
  const eventTimes = events.map(({ at }) => at).filter((at) => at > from);
  if (!eventTimes.length) return to;
  const firstEventAt = Math.min(...eventTimes);
  return Math.min(firstEventAt + EVENT_DISPLAY_DELAY_MS, to);
}

async function play(root: HTMLElement, data: Element): Promise<void> {
  const course = await readCourse(data.textContent ?? "");
  if (course) return showCourse(root, course);
  const file = await RecordingFile.read(data.textContent ?? "");
  data.remove();
  // If the file is truncated, the placeholder in recording.html stays visible.
  if (!file) return;
  const { cluster, from, to, label, subtree, at: requestedStartAt, overview } = file.header;
  document.title = `${cluster}, recorded ${formatTimestamp(from)} · Zooscope`;
  root.dataset["label"] = label;
  if (subtree === null) root.dataset["treeNote"] = "This recording was saved without znodes.";
  else if (subtree !== "/")
    root.dataset["treeNote"] = `This recording has only ${subtree}. The other children of its ancestors are missing.`;
  start(root, {
    // There is no backend, so the WebSocket is replaced with a stub that never connects.
    socket: () => ({ send: () => false, start: () => {}, state: { kind: "refused", since: to, reason: "" } }),
    // The app's current time is `Date.now() + offset`, so this offset holds it at the end of the recording.
    clock: {
      addSample: () => {},
      get offset() {
        return to - Date.now();
      },
    },
    fetch: file.fetch,
    recordingStartAt: requestedStartAt ?? getDefaultStartAt(overview.markers, from, to),
  });
}

const root = document.querySelector<HTMLElement>("#app");
const data = document.querySelector("#recording");
if (root && data && isBrowserSupported()) void play(root, data);
