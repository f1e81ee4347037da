// Tests how the overview describes a ZooKeeper server, and the effect of killing it, during a failure.
import { describe, expect, it } from "vitest";
import { ensemble, NOW, server } from "../../../gallery/samples";
import { getServerStatusLines } from "../../../src/features/overview/server_status_lines";
import { type Action, findAction } from "../../../src/features/overview/actions";
import { forecastQuorum } from "../../../src/features/overview/quorum_forecast";
import { describeServerAction } from "../../../src/features/overview/server_consequences";

const action = (method: string) => findAction(method) as Action;

describe("while a server is looking for a leader", () => {
  const looking = server(3, { role: "looking", actions: ["stop", "kill", "pause"] });
  const threeServers = ensemble([
    server(1, { role: "following", actions: ["stop", "kill", "pause"] }),
    server(2, { role: "leading" }),
    looking,
  ]);

  it("counts serving voters, not responding ones", () => {
    // All three servers respond, but only servers 1 and 2 serve clients.
    expect(threeServers.quorum.up).toBe(3);
    // Killing the looking server still leaves those two.
    expect(describeServerAction(action("server.kill"), looking, threeServers)).toBe(
      "Leaves 2 of 3. There is still a quorum, and it can lose no more.",
    );
    // Killing server 1 leaves only server 2.
    const afterKillingServer1 = forecastQuorum(threeServers.servers["1"]!, threeServers, "server.kill");
    expect(afterKillingServer1).toMatchObject({ remainingVoters: 1, lost: true });
  });

  it("counts responding voters if there is no quorum", () => {
    const noQuorum = ensemble([looking, server(1, { role: "looking" }), server(2, { role: "down" })]);
    // Servers 1 and 3 respond. `looking` is server 3.
    expect(forecastQuorum(looking, noQuorum, "server.kill").message).toBe(
      "There is no quorum now. Killing server 3 would leave 1 of 3 servers, and 2 are needed.",
    );
  });
});

it("shows how long a server has been partitioned, not how long it has had its role", () => {
  const partitioned = server(1, { link: "partial partition", since: NOW - 480_000, link_since: NOW - 9_000 });
  const [, durationLine] = getServerStatusLines(partitioned, NOW);
  expect(durationLine).toEqual(["for 9 s"]);
});
