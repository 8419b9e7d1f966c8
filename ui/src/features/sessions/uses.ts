// Uses with which the page Sessions leads.

export const USES = [
  {
    id: "people",
    label: "Ask people",
    text: "Put a question to your household. People answer on a computer or on their phone.",
  },
  {
    id: "models",
    label: "Ask the models",
    text: "Give the language models of your computers one question, and see whether they agree.",
  },
  {
    id: "approval",
    label: "Approve a step",
    text: "Let a script wait for your approval before it deploys or deletes. Models can advise you.",
  },
] as const;

export type Use = (typeof USES)[number]["id"];
