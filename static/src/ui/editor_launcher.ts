import type { ApiClient } from "../api/client";
import { clusterUrl } from "../api/urls";
import type { SearchMatch, TextSyntax } from "../format/content";

export interface ViewerContent {
  text: string;
  /** A language such as "xml". An unknown one is shown as plain text. */
  language: string;
  wrapsLines: boolean;
  /** A result of the tree's search, to highlight and scroll to. */
  match: SearchMatch | null;
}

/** The read-only form of the editor. */
export interface TextViewer {
  /** Replaces the content, and keeps the scroll position. */
  show(content: ViewerContent): void;
  openSearch(): void;
  destroy(): void;
}

export type ViewerLoader = () => Promise<new (container: HTMLElement) => TextViewer>;

export type FieldSyntax = TextSyntax | "hex";

export interface FieldIssue {
  line: number;
  message: string;
}

/** The editor's text area, as a field of another form. */
export interface FieldEditor {
  readonly text: string;
  readonly syntax: string;
  setSyntax(syntax: FieldSyntax): void;
  findIssues(): Promise<readonly FieldIssue[]>;
  destroy(): void;
}

interface FieldEditorOptions {
  text: string;
  syntax: FieldSyntax;
  eol: string;
  onChange: () => void;
  onValidate: (issues: readonly FieldIssue[]) => void;
}

export type FieldLoader = () => Promise<new (container: HTMLElement, options: FieldEditorOptions) => FieldEditor>;

/** Renders a diff of two values into `host`. `path` is their znode, which determines how they are decoded. */
export type DiffRenderer = (
  host: HTMLElement,
  api: ApiClient,
  path: string,
  left: Uint8Array,
  right: Uint8Array,
) => Promise<{ destroy(): void; note: string }>;

export interface EarlierValue {
  /** Null stands for null data, which ZooKeeper distinguishes from empty data. */
  data: Uint8Array | null;
  /** Names the value in the review, such as "Value of version 3". */
  label: string;
  /** The version that replaced `data`, if only that save is to be undone. Later writes are then merged. */
  undoneSave?: { version: number; mzxid: string; data: Uint8Array };
}

/**
 * The entry points of the data editor, which loads on demand. They are null in a recording file (a standalone HTML
 * export of the dashboard), because that file does not include the editor.
 */
export interface EditorLauncher {
  /** Opens the editor for a znode, optionally prefilled with an earlier value. */
  open: ((path: string, value?: EarlierValue) => void) | null;
  renderSideBySideDiff: DiffRenderer | null;
  loadViewer: ViewerLoader | null;
  loadField: FieldLoader | null;
}

/**
 * Returns the storage key for a znode's unsaved edits. The key includes the cluster, because one browser tab can visit
 * several clusters.
 */
export function draftStorageKey(path: string): string {
  return `zooscope-draft:${clusterUrl("")}:${path}`;
}

/** Whether the editor has unsaved changes for a znode. This does not load the editor. */
export function hasDraft(path: string): boolean {
  try {
    return sessionStorage.getItem(draftStorageKey(path)) !== null;
  } catch {
    return false;
  }
}
