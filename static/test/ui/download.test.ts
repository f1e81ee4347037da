import { expect, it } from "vitest";
import { parseFileName } from "../../src/ui/download";

it("parses the file name in a Content-Disposition header", () => {
  expect(parseFileName('attachment; filename="prod-app-20261126-100000.ndjson"')).toBe(
    "prod-app-20261126-100000.ndjson",
  );
  expect(parseFileName("attachment; filename*=utf-8''prod-%E5%BA%94-1.ndjson")).toBe("prod-应-1.ndjson");
});
