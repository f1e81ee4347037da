// The text of the dialog that confirms an action on a server.
import { pluralize } from "../../format/numbers";
import type { Ensemble, Server } from "../../live/protocol";
import { countVoters, describeVoterChange } from "./quorum";
import { forecastQuorum } from "./quorum_forecast";
import { WIPE_CONSEQUENCE } from "./server_consequences";

/** Returns the paragraphs of a confirmation dialog: the effects on the quorum, the leader and the connections. */
export function getConfirmationParagraphs(method: string, server: Server, ensemble: Ensemble): string[] {
  if (method === "server.remove") return getRemovalParagraphs(server, ensemble);
  const { lost, message } = forecastQuorum(server, ensemble, method);
  const paragraphs = [message];
  if (method === "server.wipe")
    paragraphs.push(`The server is stopped, its data is deleted, and it is restarted. ${WIPE_CONSEQUENCE}`);
  // The remaining paragraphs describe a failover, which needs a quorum.
  if (lost) return paragraphs;
  if (server.role === "leading") {
    paragraphs.push(
      "It leads the ensemble. Clients have to wait until a new leader is elected. " +
        "All connections are interrupted, but sessions stay alive.",
    );
  } else if (server.connections) {
    const connectionsMove = pluralize(server.connections, "connection moves", "connections move");
    paragraphs.push(`Its ${connectionsMove} to other servers. Their sessions stay alive.`);
  }
  return paragraphs;
}

function getRemovalParagraphs(server: Server, ensemble: Ensemble): string[] {
  const voterCount = countVoters(ensemble);
  const paragraphs = ["It leaves the ensemble. Then its process exits and its files are deleted."];
  if (server.voter !== false) paragraphs.push(`${describeVoterChange(voterCount, voterCount - 1)}.`);
  if (server.role === "leading")
    paragraphs.push(
      "It leads the ensemble, so a new leader is elected immediately. " +
        "Connections are interrupted, but sessions stay alive.",
    );
  return paragraphs;
}
