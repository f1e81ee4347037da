// Submits the forms of /connect and /receivers without leaving the page, because the server never sends a secret back.
import { csrfToken } from "../api/csrf";
import "./connect_form.css";

interface Problem {
  message: string;
  hint?: string;
}

/** See `dashboard/pages/connect.py`. */
type Reply =
  | { location: string }
  | { problem: Problem; fields?: Record<string, string> }
  | { result: "ok"; error?: string; http_status?: number } // A test notification.
  | { warnings: Problem[]; answers: string[]; servers?: string[] };

/** Longer than the web process waits for the launcher to test a connection and then save it. */
const TIMEOUT_MS = 110_000;

const NO_REPLY: Problem = { message: "Zooscope did not reply, so the outcome is unknown.", hint: "Reload the page." };
const SIGNED_OUT: Problem = { message: "Your session has ended.", hint: "This tab keeps your input." };

const describe = ({ message, hint = "" }: Problem): string => `${message} ${hint}`.trim();

export function enhanceConnectForm(form: HTMLFormElement): void {
  const output = form.querySelector("output")!;
  let isChanging = false;
  let isEditedSinceSubmit = false;

  function show(state: "pending" | "ok" | "warning" | "failed", text: string): void {
    output.dataset["state"] = state;
    output.textContent = text;
    (form.querySelector(".connect-answers:has(:not([hidden]))") ?? output).scrollIntoView({ block: "nearest" });
  }

  /** Shows the buttons that confirm a change. */
  function offer(answers: string[]): void {
    for (const button of form.querySelectorAll<HTMLButtonElement>(".connect-answers button"))
      button.hidden = button.type === "reset" ? !answers.length : !answers.includes(button.value);
  }

  function setChanging(value: boolean): void {
    isChanging = value;
    for (const button of form.querySelectorAll("button")) button.ariaDisabled = String(value);
  }

  async function submit(button: HTMLButtonElement): Promise<void> {
    setChanging(true);
    isEditedSinceSubmit = false;
    showFieldErrors(form, {});
    show("pending", button.dataset["progress"] ?? "");
    const reply = await (button.name === "notify"
      ? send("api/alerts/notify", JSON.stringify({ receiver: button.value }))
      : send(location.href, new FormData(form, button)));
    setChanging(false);
    // An answer would also confirm what was typed meanwhile, which has not been tested.
    offer("answers" in reply && !isEditedSinceSubmit ? reply.answers : []);
    if ("location" in reply) location.assign(reply.location);
    else if ("problem" in reply) {
      show("failed", describe(reply.problem));
      const link = { href: location.href, target: "_blank", textContent: "Sign in again in a new tab." };
      if (reply.problem === SIGNED_OUT) output.append(" ", Object.assign(document.createElement("a"), link));
      showFieldErrors(form, reply.fields ?? {});
    } else if ("result" in reply) {
      const { error, http_status: status } = reply;
      const isSaved = button.name === "notify";
      const subject = isSaved ? `Test notification to ${button.value}` : "Test notification";
      const outcome = status ? `sent: the webhook answered HTTP ${status}` : "delivered";
      if (error) show("failed", `${subject} failed. ${error}`);
      else show("ok", `${subject} ${outcome}.${isSaved ? "" : " The receiver is not saved yet."}`);
    } else {
      const successes = (reply.servers ?? []).map((address) => `${address} answered.`);
      show("warning", ["Not saved yet.", ...successes, ...reply.warnings.map(describe)].join("\n"));
    }
  }

  function clear(): void {
    if (isChanging) return;
    delete output.dataset["state"];
    output.textContent = "";
    offer([]);
  }

  showChosenService(form);
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    if (isChanging) return;
    const button = event.submitter as HTMLButtonElement;
    const question = button.dataset["question"];
    if (!question) return void submit(button);
    offer([button.value]);
    show("warning", question);
    form.querySelector<HTMLElement>("[type=reset]")?.focus();
  });
  form.closest("details")?.addEventListener("toggle", () => form.scrollIntoView());
  // A result describes the values that were submitted.
  form.addEventListener("input", ({ target }) => {
    isEditedSinceSubmit = true;
    clearFieldError(target as Element);
    clear();
  });
  form.addEventListener("reset", clear);
}

/** Replaces the errors below the fields, and focuses the first invalid one. `messages` is keyed by field name. */
function showFieldErrors(form: HTMLFormElement, messages: Record<string, string>): void {
  for (const field of form.querySelectorAll<HTMLInputElement>("label > [name]")) {
    clearFieldError(field);
    const message = messages[field.name];
    if (!message) continue;
    field.setAttribute("aria-invalid", "true");
    field.after(Object.assign(document.createElement("span"), { className: "pages-error", textContent: message }));
  }
  form.querySelector<HTMLElement>("[aria-invalid]")?.focus();
}

function clearFieldError(field: Element): void {
  field.removeAttribute("aria-invalid");
  field.closest("label")?.querySelector(".pages-error")?.remove();
}

/** Keeps only the fields of the chosen service in the form, so that no others are validated or sent. */
function showChosenService(form: HTMLFormElement): void {
  const choice = form.querySelector<HTMLSelectElement>("[name=service]");
  const container = form.querySelector(".connect-service");
  if (!choice || !container) return;
  const groups = [...container.querySelectorAll<HTMLElement>("[data-service]")];
  for (const group of groups) group.hidden = false;
  const update = (): void =>
    container.replaceChildren(...groups.filter(({ dataset }) => dataset["service"] === choice.value));
  choice.addEventListener("change", update);
  // A pager should wake someone only for a critical problem. A severity that the user has chosen stays.
  const severity = form.querySelector<HTMLSelectElement>("[name=severity]");
  const proposeSeverity = (): void => {
    if (severity) severity.value = choice.value === "pagerduty" ? "critical" : "warning";
  };
  choice.addEventListener("change", proposeSeverity);
  severity?.addEventListener("change", () => choice.removeEventListener("change", proposeSeverity));
  // After going back to the page, the browser restores the choice without a change event.
  addEventListener("pageshow", () => container.querySelector(`[data-service=${choice.value}]`) ?? update());
  update();
}

async function send(url: string, body: FormData | string): Promise<Reply> {
  try {
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const headers = {
      "X-CSRFToken": csrfToken(),
      ...(typeof body === "string" && { "Content-Type": "application/json" }),
    };
    const response = await fetch(url, { method: "POST", body, headers, signal, redirect: "manual" });
    if (response.headers.get("Content-Type")?.startsWith("application/json")) return (await response.json()) as Reply;
    const isSignedOut = response.type === "opaqueredirect" || [401, 403].includes(response.status);
    return { problem: isSignedOut ? SIGNED_OUT : NO_REPLY };
  } catch {
    return { problem: NO_REPLY };
  }
}
