// Draws the band: the tinted lower part of the diagram, which shows the ZooKeeper servers. Lengths are in SVG units.

import { nothing, svg, type SVGTemplateResult } from "lit";
import { repeat } from "lit/directives/repeat.js";
import type { Ensemble } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { firstFit } from "../../ui/text_width";
import { describeEnsemble } from "./ensemble_captions";
import { ENSEMBLE_TITLE_WIDTH, TITLE_TO_METER_GAP } from "./diagram_arrangement";
import type { DiagramLayout } from "./diagram_layout";
import { overviewHooks } from "./extensions";
import type { AnchoredStep } from "./step_anchors";
import { measureQuorumMeter, renderQuorumMeter } from "./quorum_meter";
import { renderServerBox } from "./server_box";
import type { ServerBox } from "./server_layout";
import { renderStepMarker } from "./step_marker";
import { STEP_MARKER_RADIUS } from "./step_marker_layout";
import "./ensemble.css";

/** The distance between the centers of neighboring step markers. */
const MARKER_PITCH = 26;

/** The height of a marker's center above the title's baseline. */
const MARKER_RISE = 6;
/** The distance between the baselines of the title and the quorum meter, if the meter is stacked under the title. */
const STACKED_METER_OFFSET = 26;
const CAPTION_FONT_SIZE = 15.4;

// The replication arrows branch off a horizontal line, the trunk, and point up at the servers. Each offset is measured
// down from the bottom of the server boxes.
const ARROW_TRUNK_OFFSET = 11;
const ARROW_TIP_OFFSET = 2;
const ARROW_SHAFT_OFFSET = 7;

/**
 * Renders the lower half of the diagram: the servers, a caption and the quorum meter. `steps` are the numbered steps in
 * which the summary above the diagram describes recent events.
 */
export function renderEnsembleBand(
  view: ViewState,
  layout: DiagramLayout,
  steps: readonly AnchoredStep[],
): SVGTemplateResult {
  const { ensemble } = view;
  const { width, titleBaseline, isMeterStacked } = layout;
  if (!ensemble) return renderTitle(0, titleBaseline, "no data yet");
  // The markers of steps that concern the whole ensemble stand in front of its title.
  const markers = steps
    .filter(({ anchor }) => anchor === "ensemble")
    .map(({ step }, index) => {
      const x = STEP_MARKER_RADIUS + MARKER_PITCH * index;
      return renderStepMarker(step.n, x, titleBaseline - MARKER_RISE, STEP_MARKER_RADIUS, step.label);
    });
  const titleX = MARKER_PITCH * markers.length;
  const meterX = isMeterStacked ? 0 : width - measureQuorumMeter(ensemble).width;
  const meter = isMeterStacked
    ? renderQuorumMeter(ensemble, meterX, titleBaseline + STACKED_METER_OFFSET, width)
    : renderQuorumMeter(ensemble, meterX, titleBaseline);
  const captionLeft = titleX + ENSEMBLE_TITLE_WIDTH;
  const captionRight = isMeterStacked ? width : meterX - TITLE_TO_METER_GAP;
  // The caption is hidden while a class votes on a question, because it could reveal the answer.
  const caption = overviewHooks.hidesExplanations(view)
    ? ""
    : firstFit(describeEnsemble(ensemble), captionRight - captionLeft, CAPTION_FONT_SIZE);
  const hasNoServerResponded = ensemble.answered === false;
  return svg`
    ${renderReplicationArrows(layout.serverBoxes)}
    ${renderServers(view, ensemble, layout.serverBoxes)}
    ${markers}
    ${renderTitle(titleX, titleBaseline, caption)}
    ${hasNoServerResponded ? nothing : meter}`;
}

function renderTitle(x: number, baseline: number, caption: string): SVGTemplateResult {
  return svg`
    <text class="title" x=${x} y=${baseline}>The ensemble</text>
    ${caption ? svg`<text class="note" x=${x + ENSEMBLE_TITLE_WIDTH} y=${baseline}>${caption}</text>` : nothing}`;
}

function renderServers(view: ViewState, ensemble: Ensemble, boxes: readonly ServerBox[]): unknown {
  const selectedId = view.selection?.kind === "server" ? view.selection.id : null;
  const tabStopId = selectedId && ensemble.servers[selectedId] ? selectedId : boxes[0]?.server.id;
  return repeat(
    boxes,
    (box) => box.server.id,
    (box) => {
      const { id } = box.server;
      return renderServerBox(box, {
        now: view.now,
        isSelected: id === selectedId,
        isTabStop: id === tabStopId,
        onSelect: () => view.dispatch({ type: "select", selection: { kind: "server", id } }),
      });
    },
  );
}

/** Draws arrows under the servers from the leader to each follower and observer, if all servers are in one row. */
function renderReplicationArrows(boxes: readonly ServerBox[]): SVGTemplateResult | typeof nothing {
  const leader = boxes.find((box) => box.isLeader);
  const learners = boxes.filter(({ server }) => server.role === "following" || server.role === "observing");
  if (!leader || !learners.length) return nothing;
  const isSingleRow = boxes.every((box) => box.y === leader.y);
  if (!isSingleRow) return nothing;
  const leaderX = getCenterX(leader);
  const learnerXs = learners.map(getCenterX);
  const bottom = leader.y + leader.height;
  const trunkY = bottom + ARROW_TRUNK_OFFSET;
  const leaderStem = `M${leaderX} ${bottom + ARROW_TIP_OFFSET}V${trunkY}`;
  const trunk = `M${Math.min(leaderX, ...learnerXs)} ${trunkY}H${Math.max(leaderX, ...learnerXs)}`;
  const shafts = learnerXs.map((x) => `M${x} ${trunkY}V${bottom + ARROW_SHAFT_OFFSET}`);
  const arrowheads = learnerXs.map((x) => `M${x} ${bottom + ARROW_TIP_OFFSET}l-4 6h8z`);
  return svg`<g class="replication-arrows">
    <path d=${leaderStem + trunk + shafts.join("")}></path>
    <path class="replication-arrowhead" d=${arrowheads.join("")}></path>
  </g>`;
}

function getCenterX(box: ServerBox): number {
  return Math.round(box.x + box.width / 2);
}
