import { expect, it } from "vitest";
import { getQuestionText } from "../../../src/features/classroom/question_text";

it("drops the introduction of a question after voting", () => {
  const question = {
    id: "q",
    introduction: "Now node-2 leads. It will be killed.",
    text: "When does another node lead?",
    options: { a: "at once" },
  };
  expect(getQuestionText({ ...question, open: true })).toBe(`${question.introduction} ${question.text}`);
  expect(getQuestionText(question)).toBe("When does another node lead?");
  const twoSentences = "Who is the next leader? Think of the numbers.";
  expect(getQuestionText({ ...question, text: twoSentences })).toBe(twoSentences);
});
