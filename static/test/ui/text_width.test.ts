import { expect, it } from "vitest";
import { textWidth, truncateNameToWidth, truncateToWidth } from "../../src/ui/text_width";

const FONT_SIZE = 15;

it("truncates text to a width", () => {
  const maxWidth = 80;
  for (const text of ["n".repeat(5_000), "工作者节点一二三四五六七", "iiiiiiiiiiiiiii"])
    expect(textWidth(truncateToWidth(text, maxWidth, FONT_SIZE), FONT_SIZE)).toBeLessThanOrEqual(maxWidth);
  expect(truncateToWidth("short", maxWidth, FONT_SIZE)).toBe("short");
});

it("truncates similar names to a width and keeps them distinct", () => {
  const maxWidth = 66;
  const sessions = ["0x1000192114d0003", "0x1000192114d0004", "0x300019211c50003"];
  const shortNames = sessions.map((id) => truncateNameToWidth(id, sessions, maxWidth, FONT_SIZE, { bold: true }));
  expect(new Set(shortNames).size).toBe(sessions.length);
  for (const text of [...shortNames, truncateNameToWidth("n".repeat(5_000), [], maxWidth, FONT_SIZE, { bold: true })])
    expect(textWidth(text, FONT_SIZE, { bold: true })).toBeLessThanOrEqual(maxWidth);
});
