import { expect, it } from "vitest";
import { parseFileName } from "../../../src/ui/download";
import { parseExportOrigin, readExportOrigin, suggestDestination } from "../../../src/features/jobs/export_file";

// These are the beginnings of export files from Zooscope, zkui and ZooNavigator. All contain data from /app/jobs.
// The paths in a zkui export are relative to /, and those in this ZooNavigator export are relative to /app.
const ZOOSCOPE_EXPORT =
  '{"zooscope":"export","format":2,"path":"/app/jobs","cluster":"prod","at":"2026-11-26T10:00:00Z"}\n';
const ZKUI_EXPORT = "#App Config Dashboard (ACD) dump created on :Thu\n/app/jobs=first=a=b\n";
const ZOONAVIGATOR_EXPORT = '[{"h":{"path":"/app/jobs","data":"","acl":[]},"t":[]}]';

// If the selected subtree contains the original location, the suggested destination reproduces the original paths.
// Otherwise the znodes go under the selected path.
it.each([
  [ZOOSCOPE_EXPORT, "/", "/app/jobs"],
  [ZOOSCOPE_EXPORT, "/app", "/app/jobs"],
  [ZOOSCOPE_EXPORT, "/app/jobs", "/app/jobs"],
  [ZOOSCOPE_EXPORT, "/restored", "/restored/jobs"],
  [ZOOSCOPE_EXPORT.replace("/app/jobs", "/"), "/restored", "/restored"],
  [ZKUI_EXPORT, "/app", "/"],
  [ZKUI_EXPORT, "/restored", "/restored"],
  [ZOONAVIGATOR_EXPORT, "/app", "/app"],
  [ZOONAVIGATOR_EXPORT, "/restored", "/restored"],
])("suggests a destination for the file %s: with %s selected, it is %s", (text, selectedPath, to) => {
  expect(suggestDestination(parseExportOrigin(text)!, selectedPath)).toBe(to);
});

it("reads where and when a large gzipped export was made", async () => {
  const lines = Array.from({ length: 20_000 }, () => `{"path":"${crypto.randomUUID()}"}\n`).join("");
  const gzipped = new Blob([ZOOSCOPE_EXPORT, lines]).stream().pipeThrough(new CompressionStream("gzip"));
  expect(await readExportOrigin(await new Response(gzipped).blob())).toEqual({
    root: "/app/jobs",
    firstPath: "/app/jobs",
    cluster: "prod",
    exportedAtMs: Date.UTC(2026, 10, 26, 10),
  });
});

it.each(["", "{", "hello", '{"zooscope":"diff","path":"/a"}', '[{"h":{"path":3}}]'])(
  "finds no origin in %j",
  (text) => {
    expect(parseExportOrigin(text)).toBeNull();
  },
);

it("parses the name of a downloaded file", () => {
  expect(parseFileName('attachment; filename="prod-app-20261126-100000.ndjson"')).toBe(
    "prod-app-20261126-100000.ndjson",
  );
  expect(parseFileName("attachment; filename*=utf-8''prod-%E5%BA%94-1.ndjson")).toBe("prod-应-1.ndjson");
});
