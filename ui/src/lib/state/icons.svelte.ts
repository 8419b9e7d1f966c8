// Icons of apps. The node has checked each one, and hands it over as a `data:` URL for an `<img>`.

import { SvelteMap } from "svelte/reactivity";

import { tryCommand } from "./commands";

/** First pause before an app without an icon is asked for again; it doubles with each miss. */
const RETRY_MS = 3_000;
/** Longest pause. The node answers from its cache, so the app itself is asked less often. */
const REFRESH_MS = 3_600_000;

type Schedule = { instance: string; dueAt: number; pauseMs: number };

/** An icon stays while its app is broken, stopped or moving. */
const icons = new SvelteMap<string, string>();
const schedules = new Map<string, Schedule>();
/** Latest request of each queue. A slow app may hold one for seconds, and other commands need connections too. */
const queues = [Promise.resolve(), Promise.resolve()];

export const iconOf = (name: string): string | undefined => icons.get(name);

/**
 * Keeps the icon of a running agent up to date. Another `instance`, as after an update, is asked at
 * once. Returns a function that stops asking.
 */
export function followIcon(name: string, instance: string): () => void {
  const known = schedules.get(name);
  const schedule = known?.instance === instance ? known : { instance, dueAt: 0, pauseMs: RETRY_MS };
  schedules.set(name, schedule);

  let timer: ReturnType<typeof setTimeout> | undefined;
  let isActive = true;

  async function ask() {
    if (!isActive) return;

    const result = await tryCommand("agent.icon", { name });
    const icon = result.ok ? result.value : null;
    if (icon !== null) icons.set(name, icon);

    schedule.dueAt = Date.now() + (icon === null ? schedule.pauseMs : REFRESH_MS);
    schedule.pauseMs = Math.min(2 * schedule.pauseMs, REFRESH_MS);
    plan();
  }

  function plan() {
    const enqueue = () => queues.push((queues.shift() ?? Promise.resolve()).then(ask));
    if (isActive) timer = setTimeout(enqueue, Math.max(0, schedule.dueAt - Date.now()));
  }

  plan();
  return () => {
    isActive = false;
    clearTimeout(timer);
  };
}
