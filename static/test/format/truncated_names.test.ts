import { html, render } from "lit";
import { describe, expect, it } from "vitest";
import { renderTruncatedName, renderTruncatedSentence, truncateName } from "../../src/format/names";

const root = document.createElement("div");

function renderText(content: unknown): string {
  render(html`${content}`, root);
  return root.textContent.replace(/\s+/g, " ");
}

// The arguments of `truncateName` are the name, the maximum length, and the names that are shown next to it.
describe("a long name", () => {
  const pods = ["0", "1"].map((n) => `kafka-broker-${n}.kafka-headless.production.svc.cluster.local`);

  it("keeps its start, its end, and the part that differs from its neighbors", () => {
    expect(truncateName("orders")).toBe("orders");
    expect(truncateName("x".repeat(99) + "y", 11)).toBe("xxxxx…xxxxy");
    expect(pods.map((pod) => truncateName(pod, 20, pods))).toEqual(["…0.kafka-h…ter.local", "…1.kafka-h…ter.local"]);
    const sessions = ["0x200a3c4d0010003", "0x200b7d4d0010003"];
    expect(new Set(sessions.map((id) => truncateName(id, 12, sessions))).size).toBe(2);
  });

  it("fits the maximum length without splitting a surrogate pair", () => {
    for (let maxLength = 3; maxLength < 60; maxLength++) {
      for (const name of [...pods, "🦓".repeat(50)]) {
        const truncatedName = truncateName(name, maxLength, pods);
        expect(truncatedName.length).toBeLessThanOrEqual(maxLength);
        expect(truncatedName).not.toMatch(/\p{Cs}/u);
      }
    }
  });

  it("remains complete for screen readers and the clipboard", () => {
    expect(renderText(renderTruncatedName(pods[0]!, pods))).toBe(pods[0]);
    // CSS truncates the name, and always shows the part in `data-end`. By default, that is the last ten characters.
    expect(root.querySelector("[data-end]")!.getAttribute("data-end")).toBe("ster.local");
    expect(renderText(renderTruncatedSentence(`${pods[0]} leads, ${pods[1]} is on standby.`))).toBe(
      `${pods[0]} leads, ${pods[1]} is on standby.`,
    );
    expect(root.querySelectorAll(".truncated-name")).toHaveLength(2);
  });

  it("keeps a distinct part in the middle visible when it is rendered", () => {
    const similarNames = ["blue", "green"].map((color) => `${"x".repeat(40)}-${color}-${"y".repeat(40)}`);
    renderText(renderTruncatedName(similarNames[0]!, similarNames));
    expect(root.querySelector("[data-end]")!.getAttribute("data-end")).toMatch(/^blue-y/);
  });
});
