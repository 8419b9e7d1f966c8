import { expect, test } from "vitest";

import { describeDeadline, fieldsOf, formAnswer } from "./question";

test("form converts numbers and switches, and waits for required fields", () => {
  const fields = fieldsOf(
    JSON.stringify({
      properties: {
        port: { type: "integer" },
        tls: { type: "boolean", title: "Use TLS" },
        host: { type: "string" },
      },
      required: ["port"],
    }),
  );

  expect(fields.map(({ label }) => label)).toEqual(["Port", "Use TLS", "Host"]);
  expect(formAnswer(fields, { tls: "true" })).toBeNull();
  expect(formAnswer(fields, { port: "80", tls: "false", host: "" })).toEqual({
    port: 80,
    tls: false,
  });
});

test("deadline names the default answer, if there is one", () => {
  const deadline = 38 * 60_000;

  expect(describeDeadline({ default: false, deadline }, 0)).toBe(
    "Without an answer in 38 min: no.",
  );
  expect(describeDeadline({ default: null, deadline }, 0)).toBe("Expires in 38 min.");
});

test("option is offered once", () => {
  const schema = { properties: { size: { type: "string", enum: ["1", 1, "2"] } } };

  expect(fieldsOf(JSON.stringify(schema))[0]?.options).toEqual(["1", "2"]);
});
