import { html, render } from "lit";
import { describe, expect, it } from "vitest";
import { renderTruncatedName, renderTruncatedSentence, truncateName } from "../../src/format/truncated_names";

const LONE_SURROGATE = /\p{Cs}/u;
const root = document.createElement("div");

function renderText(content: unknown): string {
  render(html`${content}`, root);
  return root.textContent.replace(/\s+/g, " ");
}

// The arguments of `truncateName` are the name, the maximum length, and the names that are shown next to it.
describe("a long name", () => {
  const pods = ["0", "1"].map((n) => `kafka-broker-${n}.kafka-headless.production.svc.cluster.local`);

  it("is unchanged if it fits", () => {
    expect(truncateName("orders")).toBe("orders");
  });

  it("keeps equal parts of its start and its end", () => {
    expect(truncateName("x".repeat(99) + "y", 11)).toBe("xxxxx…xxxxy");
  });

  it("drops the prefix that it shares with its neighbors", () => {
    // The two ellipses leave 18 characters: nine that follow "kafka-broker-", and the last nine.
    expect(pods.map((pod) => truncateName(pod, 20, pods))).toEqual(["…0.kafka-h…ter.local", "…1.kafka-h…ter.local"]);
  });

  it("stays distinct from a neighbor that differs only in the middle", () => {
    const sessions = ["0x200a3c4d0010003", "0x200b7d4d0010003"];
    expect(new Set(sessions.map((id) => truncateName(id, 12, sessions))).size).toBe(2);
  });

  it("fits the maximum length without splitting a surrogate pair", () => {
    for (let maxLength = 3; maxLength < 60; maxLength++) {
      for (const name of [...pods, "🦓".repeat(50)]) {
        const truncatedName = truncateName(name, maxLength, pods);
        expect(truncatedName.length).toBeLessThanOrEqual(maxLength);
        expect(truncatedName).not.toMatch(LONE_SURROGATE);
      }
    }
  });

  it("remains complete for screen readers and the clipboard", () => {
    expect(renderText(renderTruncatedName(pods[0]!, pods))).toBe(pods[0]);
  });

  // CSS truncates a rendered name, and always shows the part in `data-end`.
  it("keeps its last ten characters visible if it differs from its neighbors near the start", () => {
    // The pods differ within the first 16 characters, which are assumed to stay visible anyway.
    renderText(renderTruncatedName(pods[0]!, pods));
    expect(root.querySelector("[data-end]")!.getAttribute("data-end")).toBe("ster.local");
  });

  it("is marked for truncation within a sentence, whose text remains complete", () => {
    const sentence = `${pods[0]} leads, ${pods[1]} is on standby.`;
    expect(renderText(renderTruncatedSentence(sentence))).toBe(sentence);
    expect(root.querySelectorAll(".truncated-name")).toHaveLength(2);
  });

  it("keeps a distinct part in the middle visible when it is rendered", () => {
    const similarNames = ["blue", "green"].map((color) => `${"x".repeat(40)}-${color}-${"y".repeat(40)}`);
    // These names differ only after the first 16 characters, so `data-end` starts at the difference.
    renderText(renderTruncatedName(similarNames[0]!, similarNames));
    expect(root.querySelector("[data-end]")!.getAttribute("data-end")).toMatch(/^blue-y/);
  });
});
