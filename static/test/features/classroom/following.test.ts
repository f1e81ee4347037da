// The lecturer's browser is "leading": it publishes its URL as `follow_url`. Students' browsers can follow that URL.
import { describe, expect, it, vi } from "vitest";
import { LecturerSync } from "../../../src/features/classroom/following";

describe("LecturerSync", () => {
  it("navigates to the lecturer's URL only while following", () => {
    const navigate = vi.fn();
    const sync = new LecturerSync({ publish: () => {}, navigate });
    sync.update({ admission: "open", follow_url: "/znodes" });
    expect(navigate).not.toHaveBeenCalled();
    // Starting to follow navigates to the latest URL at once. A repeated URL is ignored.
    sync.setFollowing(true);
    sync.update({ admission: "open", follow_url: "/servers" });
    sync.update({ admission: "open", follow_url: "/servers" });
    expect(navigate.mock.calls).toEqual([["/znodes"], ["/servers"]]);
    sync.setFollowing(false);
    sync.update({ admission: "open", follow_url: "/lab" });
    expect(navigate).toHaveBeenCalledTimes(2);
    sync.setFollowing(true);
    expect(navigate).toHaveBeenLastCalledWith("/lab");
  });

  it("publishes debounced URLs while leading, and an empty URL at the end", () => {
    const publish = vi.fn();
    const sync = new LecturerSync({ publish, navigate: () => {} });
    sync.setLocalUrl("/classroom");
    // Starting to lead publishes the current URL at once.
    sync.setLeading(true);
    // Of two URLs in quick succession, only the second is published.
    sync.setLocalUrl("/");
    sync.setLocalUrl("/?group=%2Fa");
    vi.runAllTimers();
    // An unchanged URL is not published again.
    sync.setLocalUrl("/?group=%2Fa");
    vi.runAllTimers();
    sync.setLeading(false);
    sync.setLocalUrl("/lab");
    vi.runAllTimers();
    expect(publish.mock.calls).toEqual([["/classroom"], ["/?group=%2Fa"], [""]]);
  });
});
