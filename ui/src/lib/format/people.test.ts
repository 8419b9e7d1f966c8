import { expect, test } from "vitest";

import { describePerson } from "./people";

const computers = new Map([
  ["desk", { name: "desk", person: "Ann", device_people: { tablet: "Ben" } }],
  ["laptop", { name: "laptop", person: "ann" }],
  ["attic", { name: "attic", device_people: { phone: "Ann" } }],
]);
const seat = (node: string, device: string | null = null) => ({ node, device });

test("person is you on every computer and device with that name", () => {
  for (const reader of [seat("desk"), seat("laptop"), seat("attic", "phone"), seat("desk", "tv")])
    expect(describePerson(seat("desk"), reader, computers)).toBe("you");
});

test("device with another name is another person than its computer", () => {
  expect(describePerson(seat("desk"), seat("desk", "tablet"), computers)).toBe("Ann");
  expect(describePerson(seat("desk", "tablet"), seat("desk"), computers)).toBe("Ben");
});

test("person without a name is described by the computer or the device", () => {
  expect(describePerson(seat("attic"), seat("attic"), computers)).toBe("you");
  expect(describePerson(seat("attic"), seat("desk"), computers)).toBe("the person at attic");
  expect(describePerson(seat("desk", "tv"), seat("desk"), computers)).toBe("someone on tv");
});
