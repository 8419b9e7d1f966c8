import { expect, test } from "vitest";

import { CommandFault } from "$lib/ipc/backend";

import { faultSentence, jsonFault } from "./fault";

test("error message shows names of computers in place of their keys", () => {
  const key = "81aa".repeat(16);
  const why = `The balance of owner/${key} is 0 credits, and 5 are needed.`;
  const fault = new CommandFault("market_rejected", "", {
    what: "No bid was made.",
    why,
    next: "",
  });

  const sentence = faultSentence(fault, (id) => (id === key ? "studio" : id));

  expect(sentence).toBe("No bid was made. The balance of studio is 0 credits, and 5 are needed.");
  expect(faultSentence(fault)).not.toContain(key);

  const connectionFault = new CommandFault("interrupted", "", {
    why: "The connection to computer 81aa81aa was lost.",
  });
  expect(faultSentence(connectionFault, (id) => (key.startsWith(id) ? "studio" : id))).toBe(
    "The connection to studio was lost.",
  );
});

test("syntax error in JSON is reported by its position", () => {
  const error = new SyntaxError("Expected ',' or '}' after property value in JSON at position 9");
  expect(jsonFault('{"a": 1\n "b": 2}', error)).toBe(
    "Invalid JSON at line 2, column 2. Check its quotes, commas and brackets.",
  );
  expect(jsonFault("{", new SyntaxError("Unexpected end of JSON input"))).toBe(
    "Invalid JSON. Check its quotes, commas and brackets.",
  );
});
