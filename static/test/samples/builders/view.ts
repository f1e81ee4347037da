import { PathPermissions } from "../../../src/live/permissions";
import type { Diagram, Ensemble, Groups, Status, Summary, Timeline } from "../../../src/live/protocol";
import { TopicStore } from "../../../src/live/store";
import type { ConnectionStatus, Selection, ViewState } from "../../../src/live/view";
import { sampleRecording } from "../recording";
import { listChanges } from "./changes";
import { NOW } from "./clock";
import { buildDiagram } from "./diagram";
import { threeServers } from "./ensemble";
import { status } from "./status";
import { ELECTION_PATH } from "./znode_paths";

/** The parts of a view state that a sample sets. `view` supplies defaults for the rest. */
export interface SampleParts {
  diagram?: Diagram | null;
  ensemble?: Ensemble | null;
  timeline?: Timeline | null;
  summary?: Summary | null;
  status?: Status | null;
  groups?: Groups | null;
  connection?: ConnectionStatus;
  selection?: Selection;
  playback?: ViewState["playback"];
  /** The time that is displayed. */
  now?: number;
  /** Data for panels that subscribe to the store themselves, by topic (the name of the subscription). */
  topics?: Record<string, object>;
}

const LIVE_CONNECTION: ConnectionStatus = { state: "LIVE", since: NOW - 300_000, reason: "", stale: false };
const EMPTY_SUMMARY: Summary = { entries: {}, order: [] };

const OPERATOR_PERMISSIONS = [
  "node.add",
  "node.stop",
  "node.kill",
  "node.pause",
  "node.resume",
  "node.dismiss",
  "server.add",
  "server.kill",
  "server.start",
  "session.expire",
  "watches.read",
  "ensemble.accept",
] as const;

/** Returns the view state of an operator on the overview of the demo lab, with `parts` replaced. */
export function view(
  parts: SampleParts,
  size: { width: number; height: number } = { width: 1600, height: 900 },
): ViewState {
  const dispatch: ViewState["dispatch"] = (command) => console.info("command", JSON.stringify(command));
  return {
    pathPermissions: PathPermissions.NONE,
    availableZnodeActions: [],
    hasEditor: false,
    lab: null,
    classroom: null,
    participation: { phone: "", getAnswer: () => "", address: "" },
    following: { isLeading: false, isFollowing: false, url: "" },
    // An explicit null is kept. It means that the data has not arrived yet.
    status: parts.status === undefined ? status() : parts.status,
    ensemble: parts.ensemble === undefined ? threeServers() : parts.ensemble,
    diagram: parts.diagram === undefined ? buildDiagram([]) : parts.diagram,
    groups: parts.groups ?? labGroups(),
    summary: parts.summary ?? EMPTY_SUMMARY,
    timeline: parts.timeline ?? null,
    store: createStore(parts),
    now: parts.now ?? NOW,
    serverNow: NOW,
    connection: parts.connection ?? LIVE_CONNECTION,
    playback: parts.playback ?? null,
    frozen: false,
    recording: sampleRecording(parts.now ?? NOW),
    group: "",
    eventChainId: null,
    selection: parts.selection ?? null,
    page: "overview",
    presentationMode: false,
    permissions: new Set(OPERATOR_PERMISSIONS),
    role: "operator",
    user: "ann",
    unusedState: [],
    readOnly: false,
    clusters: [],
    label: "",
    viewers: 37,
    unreachableBridges: [],
    runningActions: new Set(),
    ...size,
    dispatch,
  };
}

/** Returns the applications that are detected in the demo lab, which has only its leader election. */
function labGroups(): Groups {
  return {
    groups: {
      [ELECTION_PATH]: {
        path: ELECTION_PATH,
        kind: "election",
        layout: "course", // The name of the lab's election recipe.
        members: [],
        leader: "",
        is_layout_certain: true, // The recipe is unambiguous.
        is_queue: true, // Members are ranked by sequence number.
      },
    },
  };
}

/** Returns a store that answers subscriptions without a server: from `parts.topics`, or with the timeline's changes. */
function createStore(parts: SampleParts): TopicStore {
  const timeline = parts.timeline ?? null;
  const store: TopicStore = new TopicStore((op, topic) => {
    const data = parts.topics?.[topic] ?? (topic.startsWith("changes") ? listChanges(timeline) : null);
    if (op === "subscribe" && data)
      queueMicrotask(() => store.handleFrame({ type: "snapshot", topic, epoch: 1, seq: 1, data }));
  });
  store.opened();
  return store;
}
