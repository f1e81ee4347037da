import type { DiffRenderer } from "../../ui/editor_launcher";
import { createDiffView } from "./diff_view";
import { loadValue } from "./load_value";
import { chooseDiffTexts } from "./diff_texts";

/** Renders a read-only diff of two values of a znode, decoded as they would be in the editor. */
export const renderSideBySideDiff: DiffRenderer = async (container, api, path, leftData, rightData) => {
  const [left, right] = await Promise.all([loadValue(api, path, leftData), loadValue(api, path, rightData)]);
  // No syntax can be detected in an empty value, so an empty side borrows the syntax and format of the other side.
  const texts = chooseDiffTexts(
    leftData.length ? left : { ...right, text: "" },
    rightData.length ? right : { ...left, text: "" },
    leftData,
    rightData,
  );
  return createDiffView(container, texts, {
    widthPx: container.clientWidth,
    collapseUnchanged: true,
    leftLabel: "Left side",
    rightLabel: "Right side",
  });
};
