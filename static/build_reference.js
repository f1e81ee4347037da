// Renders the documentation pages that `dashboard/pages/documentation.py` serves.
import { readFileSync, writeFileSync } from "node:fs";
import { Marked } from "marked";

const renderer = {
  // The IDs match those of MkDocs, so that links within the page work in both.
  heading({ text, tokens, depth }) {
    const id = text
      .toLowerCase()
      .replace(/[^\w\s-]/g, "")
      .replace(/[\s-]+/g, "-");
    return `<h${depth} id="${id}">${this.parser.parseInline(tokens)}</h${depth}>\n`;
  },
  // Zooscope does not serve the other documentation pages, so name the command that prints them.
  link({ href, tokens }) {
    if (/^(#|https:)/.test(href)) return false; // Selects the default rendering.
    const page = href.split("/").at(-1).replace(".md", "").replace("#", " ");
    return `${this.parser.parseInline(tokens)} (<code>zooscope docs ${page}</code>)`;
  },
  image: () => "",
};

const PAGES = {
  health_reference: "operations/health.md",
  applications_guide: "guide/applications.md",
  self_study: "teaching/self-study.md",
};

export function buildDocumentation() {
  for (const [name, source] of Object.entries(PAGES)) {
    const markdown = readFileSync(`../docs/${source}`, "utf-8");
    writeFileSync(`dist/${name}.html`, new Marked({ renderer }).parse(markdown));
  }
}
