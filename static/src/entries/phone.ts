// The entry point of the page that students open on their phones to join a class.
import { saveCsrfToken } from "../api/csrf";
import { clusterUrl } from "../api/urls";
import { PhoneApp } from "../features/classroom/phone_app";

const root = document.querySelector<HTMLElement>("#app");
const csrfToken = root?.dataset["csrfToken"];
if (csrfToken) {
  saveCsrfToken(csrfToken);
  // The server includes a CSRF token only when the student has just signed in through the invite URL. That URL is a
  // secret that anyone could use, so remove it from the address bar.
  history.replaceState(null, "", clusterUrl("/phone"));
}
root?.replaceChildren(new PhoneApp());
