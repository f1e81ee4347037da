import { expect, test } from "vitest";
import { childrenTopic, znodeTopic } from "../../src/live/topics";

test("the subscription key for children asks for 200 of them by default", () => {
  const offset = 0;
  expect(childrenTopic("/", offset)).toBe("children?path=%2F&offset=0&limit=200");
});

test("subscription keys are percent-encoded in the same way as on the backend", () => {
  const offset = 400;
  const filter = "x&y";
  expect(childrenTopic("/a b/ü'()", offset, "newest", filter)).toBe(
    "children?path=%2Fa%20b%2F%C3%BC%27%28%29&offset=400&limit=200&order=newest&filter=x%26y",
  );
  expect(znodeTopic("/100%#?")).toBe("znode?path=%2F100%25%23%3F");
});
