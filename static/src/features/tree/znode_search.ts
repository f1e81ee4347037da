// Searches the names and data of all znodes.
//
// The search runs in the bridge, which is the backend process that caches the ZooKeeper tree. The browser subscribes to
// one topic (a value that the bridge keeps up to date) for matching names, and to another for matching data.
import { formatCount } from "../../format/numbers";
import type { Hit, ErrorInfo, Search } from "../../live/protocol";
import { type SearchMode, searchTopic, type TopicKey } from "../../live/topics";
import { Observable } from "../../ui/observable";
import type { Services } from "../../ui/services";
import { fetchFullDataSearch, type FullDataSearch } from "./full_data_search";

declare module "../../ui/services" {
  interface Services {
    readonly znodeSearch: ZnodeSearch;
  }
}

const DEBOUNCE_MS = 200;
const DEFAULT_HIT_LIMIT = 200;
export const MAX_HIT_LIMIT = 1_000;
/** The bridge rejects longer queries. */
const MAX_QUERY_LENGTH = 1_000;

const SEARCH_MODES: readonly SearchMode[] = ["substring", "glob", "regex"];

export const SEARCH_FIELDS = ["name", "data"] as const;
export type SearchField = (typeof SEARCH_FIELDS)[number];

export interface SearchHit extends Hit {
  matched_in: SearchField;
}

const NO_ACTIVE_HIT = -1;

/** The query and the live results of a search. */
export class ZnodeSearch extends Observable {
  /** The text in the search box. */
  text = "";
  /** The text that the results belong to. It takes the value of `text` once the user pauses typing. */
  submittedText = "";
  /** Counts the searches, so that an observer can notice when the same text is searched again. */
  runCount = 0;
  mode: SearchMode = "substring";
  /** If set, only the hits in this field are listed. */
  fieldFilter: SearchField | null = null;
  results: Partial<Record<SearchField, Search>> = {};
  fullData: FullDataSearch | null = null;
  isCanceled = false;
  /** The index of the hit that has the keyboard focus, or `NO_ACTIVE_HIT`. */
  activeIndex = NO_ACTIVE_HIT;
  private problemsByField: Partial<Record<SearchField, ErrorInfo | null>> = {};
  private limit = DEFAULT_HIT_LIMIT;
  private debounceTimer: ReturnType<typeof setTimeout> | undefined;
  private subscriptions: (() => void)[] = [];

  constructor(private readonly services: Pick<Services, "store" | "api" | "query">) {
    super();
    const urlParams = services.query;
    this.text = urlParams.getParam("search") ?? "";
    this.mode = SEARCH_MODES.find((mode) => mode === urlParams.getParam("search-mode")) ?? "substring";
    this.fieldFilter = SEARCH_FIELDS.find((field) => field === urlParams.getParam("search-in")) ?? null;
    this.submittedText = this.text;
    // Navigating to another page clears the URL's parameters. The search stays open, so write them again.
    urlParams.subscribe(() => this.saveToUrl());
  }

  /** Whether the text is an absolute path. Enter then goes to that path, and the search covers only data. */
  get isPath(): boolean {
    return this.mode === "substring" && this.text.trimStart().startsWith("/");
  }

  /** The fields that are searched, whatever `fieldFilter` lists. */
  get fields(): readonly SearchField[] {
    return this.isPath ? ["data"] : SEARCH_FIELDS;
  }

  /** Why the query is invalid, or why the search of either field has failed. */
  get problem(): ErrorInfo | null {
    return getQueryProblem(this.submittedText) ?? this.problemsByField.name ?? this.problemsByField.data ?? null;
  }

  get isRunning(): boolean {
    if (!this.text || this.problem || this.isCanceled) return false;
    return this.fields.some((field) => !this.results[field]?.done);
  }

  get hits(): SearchHit[] {
    return (this.fieldFilter ? [this.fieldFilter] : SEARCH_FIELDS).flatMap((field) => this.getHits(field));
  }

  get isTruncated(): boolean {
    return this.fields.some((field) => this.results[field]?.truncated);
  }

  /** Returns the live hits in a field. For data, it appends the hits that only `searchFullData` has found. */
  getHits(field: SearchField): SearchHit[] {
    const hits = Object.values(this.results[field]?.hits ?? {}).map((hit) => ({ ...hit, matched_in: field }));
    if (field !== "data" || !this.fullData) return hits;
    const paths = new Set(hits.map(({ path }) => path));
    return [...hits, ...this.fullData.hits.filter(({ path }) => !paths.has(path))];
  }

  setText(text: string): void {
    this.text = text;
    this.limit = DEFAULT_HIT_LIMIT;
    if (!text) return this.run();
    clearTimeout(this.debounceTimer);
    this.debounceTimer = setTimeout(() => this.run(), DEBOUNCE_MS);
    this.notify();
  }

  setMode(mode: SearchMode): void {
    this.mode = mode;
    this.limit = DEFAULT_HIT_LIMIT;
    this.run();
  }

  setFieldFilter(field: SearchField | null): void {
    this.fieldFilter = field;
    this.saveToUrl();
    this.setActiveIndex(NO_ACTIVE_HIT);
  }

  setActiveIndex(index: number): void {
    this.activeIndex = Math.max(NO_ACTIVE_HIT, Math.min(this.hits.length - 1, index));
    this.notify();
  }

  showMore(): void {
    this.limit = MAX_HIT_LIMIT;
    this.run();
  }

  /** Searches the complete values once. The regular search sees only the start of each, which the bridge caches. */
  async searchFullData(): Promise<void> {
    const pending: FullDataSearch = { isLoading: true, hits: [], partialCount: 0, problem: null };
    this.fullData = pending;
    this.notify();
    const result = await fetchFullDataSearch(this.services.api, this.text, this.mode, this.limit);
    const isSuperseded = this.fullData !== pending;
    if (isSuperseded) return;
    this.fullData = result;
    this.notify();
  }

  cancel(): void {
    this.suspend();
    this.isCanceled = true;
    this.notify();
  }

  clear(): void {
    this.fieldFilter = null;
    this.setText("");
  }

  /** Unsubscribes, but keeps the query. */
  suspend(): void {
    clearTimeout(this.debounceTimer);
    for (const unsubscribe of this.subscriptions) unsubscribe();
    this.subscriptions = [];
  }

  resume(): void {
    if (this.text && !this.subscriptions.length && !this.isCanceled) this.run();
  }

  /** Discards the results, and starts a new search for `text` at once. */
  run(): void {
    this.suspend();
    this.submittedText = this.text;
    this.runCount += 1;
    this.results = {};
    this.fullData = null;
    this.problemsByField = {};
    this.isCanceled = false;
    this.activeIndex = NO_ACTIVE_HIT;
    if (this.text && !this.problem) this.subscriptions = this.fields.map((field) => this.subscribeTo(field));
    this.saveToUrl();
    this.notify();
  }

  private saveToUrl(): void {
    const urlParams = this.services.query;
    const hasQuery = this.submittedText !== "" && !getQueryProblem(this.submittedText);
    urlParams.setParam("search", hasQuery ? this.submittedText : null);
    urlParams.setParam("search-mode", hasQuery && this.mode !== "substring" ? this.mode : null);
    urlParams.setParam("search-in", hasQuery ? this.fieldFilter : null);
  }

  /** Subscribes to the results for one field. The search uses the live tree even while the page shows the past. */
  private subscribeTo(field: SearchField): () => void {
    const { store } = this.services;
    const bridgeField = field === "name" ? "path" : "data";
    const topic: TopicKey<"search"> = searchTopic(this.text, bridgeField, this.mode, this.limit);
    return store.live.subscribe(topic, (result) => {
      const activeHit = this.hits[this.activeIndex];
      const problem = store.problem(topic);
      this.problemsByField[field] = problem;
      // `result` is null if the bridge has ended the subscription, for example because the query is invalid.
      this.results = { ...this.results, [field]: result && !problem ? result : undefined };
      // Hits are inserted and removed, so follow the active one to its new index.
      if (activeHit)
        this.activeIndex = this.hits.findIndex(
          (hit) => hit.path === activeHit.path && hit.matched_in === activeHit.matched_in,
        );
      this.notify();
    });
  }
}

function getQueryProblem(text: string): ErrorInfo | null {
  const { length } = Array.from(text); // Counts code points, not UTF-16 units.
  if (length <= MAX_QUERY_LENGTH) return null;
  const message = `The query has ${formatCount(length)} characters. The limit is ${formatCount(MAX_QUERY_LENGTH)}.`;
  return { code: "bad-query", message };
}
