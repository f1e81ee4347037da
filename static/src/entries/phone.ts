// The entry point of the page that students open on their phones to join a class.
import { saveCsrfToken } from "../api/csrf";
import { clusterUrl } from "../api/urls";
import { PhoneApp } from "../features/classroom/phone_app";
import { ignoreRepeatedClicks } from "../ui/double_click";

const root = document.querySelector<HTMLElement>("#app");
const csrfToken = root?.dataset["csrfToken"];
if (csrfToken) {
  saveCsrfToken(csrfToken);
  // The server includes a CSRF token only when the student has just signed in through the invite URL. That URL is a
  // secret that anyone could use, so remove it from the address bar.
  history.replaceState(null, "", clusterUrl("/phone"));
}
ignoreRepeatedClicks();
// An old phone keeps the page's placeholder. Requests need `AbortSignal.timeout` (iOS 16.0), and the modules above need
// lookbehinds in regular expressions (iOS 16.4). Pass no `signal` to a request: `AbortSignal.any` needs iOS 17.4.
if ("timeout" in AbortSignal) root?.replaceChildren(new PhoneApp({ isNewUser: Boolean(csrfToken) }));
