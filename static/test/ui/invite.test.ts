import { expect, it } from "vitest";
import { renderToText } from "../support/render_to_text";
import { localUrlWarning } from "../../src/ui/invite";

it("warns if the invite URL is a loopback address", () => {
  expect(renderToText(localUrlWarning("http://127.0.0.1:8000/phone/x"))).toContain("HOST=0.0.0.0");
  expect(renderToText(localUrlWarning("http://192.168.1.7:8000/phone/x"))).toBe("");
});
