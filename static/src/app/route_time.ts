import type { TimeTravel } from "../playback/time_travel";
import type { Route } from "./route";

interface RouteTimeOptions {
  /** The current time on the server's clock. */
  serverNow: number;
  /** The time to show if the route has none. Undefined selects the live view. */
  defaultAt: number | undefined;
  /** Returns false once another route has been applied, which can happen while a seek is in progress. */
  isRouteCurrent: () => boolean;
}

/**
 * Shows the point in time that a route (the parsed URL) asks for. A route that a lecturer shares with students has
 * `play` if the lecturer is playing a recording. This page then joins that playback.
 */
export function showRouteTime(
  route: Route,
  timeTravel: TimeTravel,
  { serverNow, defaultAt, isRouteCurrent }: RouteTimeOptions,
): void {
  const { player } = timeTravel;
  const { play } = route;
  if (player.playing) player.stop();
  // The lecturer's playback was at `route.at` when the server's clock read `play.since`, and has advanced since then.
  const playedMs = play ? (serverNow - play.since) * play.speed : 0;
  const at = route.at === undefined ? defaultAt : route.at + playedMs;

  if (at === undefined) {
    if (!timeTravel.isLive) player.goLive();
    return;
  }
  // The router reports an invalid time in the URL as NaN.
  if (Number.isNaN(at)) {
    timeTravel.showNotice(
      "The URL has an invalid timestamp.",
      "Showing the live view. “at=” takes milliseconds since 1970.",
    );
    return;
  }
  void timeTravel.seek(at).then(() => {
    if (play && isRouteCurrent()) player.play(play.speed);
  });
}
