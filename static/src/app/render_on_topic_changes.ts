import type { Services } from "../ui/services";
import type { Navigation } from "./navigation";

/**
 * Some values, such as the zxid, change with every transaction. Such minor changes are rendered after this delay, so
 * that many of them share one render.
 */
const MINOR_CHANGE_DELAY_MS = 1_000;

/** Subscribes to the topics (named values that the backend keeps up to date) that every page needs. */
export function renderOnTopicChanges({ store, toasts }: Services, navigation: Navigation, render: () => void): void {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const renderLater = (): void => {
    timer ??= setTimeout(() => {
      timer = undefined;
      render();
    }, MINOR_CHANGE_DELAY_MS);
  };

  // Only a change of the cluster's state is urgent. Other changes to the status are minor.
  let previousState: string | undefined;
  store.subscribe("status", (status) => {
    if (status?.state === previousState) return renderLater();
    previousState = status?.state;
    if (status?.state === "live") toasts.dismissTransient();
    render();
  });
  for (const topic of ["ensemble", "groups", "health", "workload"] as const) store.subscribe(topic, render);
  store.subscribe("events", renderLater);
  // The lab's summary changes constantly under load. Only the overview shows it.
  store.subscribe("summary", () => (navigation.page === "overview" ? render() : renderLater()));
}
