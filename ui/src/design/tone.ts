// Category of a status. Each tone has a shape as well as a colour.

export type Tone = "ok" | "active" | "warn" | "bad" | "moving" | "idle";
