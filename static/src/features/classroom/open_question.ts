// In the classroom, students vote on questions that ask them to predict what the cluster will do. A question is "open"
// during the vote. This module hides the information that would give away the answer.
import type { Node, Question, Quorum } from "../../live/protocol";
import type { ViewState } from "../../live/view";

/** Returns the question on which the students are voting right now, even if the page is replaying an earlier time. */
export function getOpenQuestion(view: ViewState): Question | null {
  const classroom = view.playback ? view.store.live.value("classroom") : view.classroom;
  return classroom?.question?.open ? classroom.question : null;
}

export const isQuestionOpen = (view: ViewState): boolean => getOpenQuestion(view) !== null;

/** Removes what could reveal the answer to an open question: the summary, the election order and the quorum size. */
export function hideAnswers<View extends ViewState>(view: View): View {
  if (!isQuestionOpen(view)) return view;
  const { diagram, ensemble } = view;
  return {
    ...view,
    summary: null,
    // `next` is the candidate that would become the next leader.
    diagram: diagram && { ...diagram, next: "", nodes: mapValues(diagram.nodes, withoutPosition) },
    ensemble: ensemble && {
      ...ensemble,
      // Pretending that the membership is unknown hides the size of the majority.
      quorum: { ...ensemble.quorum, membership_known: false, message: describeQuorumWithoutSize(ensemble.quorum) },
      // `quorum_critical` would reveal which servers the quorum depends on.
      servers: mapValues(ensemble.servers, (server) => ({ ...server, quorum_critical: false })),
    },
  };
}

function withoutPosition(node: Node): Node {
  const copy = { ...node };
  delete copy.position;
  return copy;
}

/**
 * Returns a replacement for the quorum's message, such as "needs 2 of 3, has 1", that does not reveal how many servers
 * are needed. The UI shows it next to the label "Quorum", or after "the ensemble". `up` counts the servers that are
 * known to be up, and `uncertain` means that the state of some other servers is unknown.
 */
function describeQuorumWithoutSize({ has_quorum, uncertain, up, required }: Quorum): string {
  if (has_quorum) return "holds";
  if (uncertain) return `has ${up || "none"} confirmed`;
  return up < required ? `has ${up || "none"} up` : "has no leader";
}

function mapValues<Value>(record: Readonly<Record<string, Value>>, transform: (value: Value) => Value) {
  return Object.fromEntries(Object.entries(record).map(([key, value]) => [key, transform(value)]));
}
