// Content of the form of a schedule, and its conversion from and to the node's forms.

import { confinementFault, confinementField } from "$features/files/confinement";
import {
  envOf,
  type JobOptions,
  limitsFault,
  limitsOf,
  optionsOf,
  toName,
  variablesFault,
} from "$features/jobs/options";
import { type Timing, timingOf } from "$lib/format/schedule";
import type { AddSchedule, JobSpec, ScheduleView } from "$lib/ipc/bindings";

import BACKUP_SCRIPT from "./backup.sh?raw";

export type ScheduleDraft = {
  template: "backup" | "command";
  name: string;
  source: string;
  destination: string;
  /** Computer that has the folders of a backup. */
  backupNode: string;
  command: string;
  options: JobOptions;
  repeat: Timing["kind"];
  /** Time of day, as `02:00`. */
  time: string;
  weekday: string;
  minutes: string;
  cron: string;
};

/** Returns the folders of a schedule that the backup template made. */
export function backupOf(job: JobSpec | null | undefined) {
  if (job?.command[2] !== BACKUP_SCRIPT) return undefined;
  return { source: job.env["SOURCE"] ?? "", destination: job.env["DESTINATION"] ?? "" };
}

/** Returns the command of a schedule as a line for a shell. */
export function lineOf({ job, work }: ScheduleView): string {
  const [shell, option, script, ...rest] = job?.command ?? [];
  return shell === "sh" && option === "-c" && script !== undefined && rest.length === 0
    ? script
    : work;
}

/** Returns the draft of a schedule, or of a new nightly backup on the computer `self`. */
export function draftOf(schedule: ScheduleView | undefined, self: string): ScheduleDraft {
  const backup = backupOf(schedule?.job);
  const cron = schedule?.cron ?? "0 2 * * *";
  const timing = timingOf(cron);
  const clock = "hour" in timing ? [timing.hour, timing.minute] : [2, 0];
  const isCommand = schedule !== undefined && backup === undefined;
  return {
    template: isCommand ? "command" : "backup",
    name: schedule?.name ?? "",
    ...(backup ?? { source: "", destination: "" }),
    backupNode: schedule?.job?.node ?? self,
    command: isCommand ? lineOf(schedule) : "",
    options: optionsOf(isCommand ? schedule.job : null),
    repeat: timing.kind,
    time: clock.map((part) => String(part).padStart(2, "0")).join(":"),
    weekday: String("weekday" in timing ? timing.weekday : 0),
    minutes: String("minutes" in timing ? timing.minutes : 15),
    cron,
  };
}

export function cronOf({ repeat, time, weekday, minutes, cron }: ScheduleDraft): string {
  if (repeat === "custom") return cron.trim();
  if (repeat === "minutes") return minutes === "60" ? "0 * * * *" : `*/${minutes} * * * *`;
  const [hour = 0, minute = 0] = time.split(":").map(Number);
  return `${minute} ${hour} * * ${repeat === "week" ? weekday : "*"}`;
}

/** Returns the name that a schedule gets if the user types none. */
export function defaultName({ template, source, command }: ScheduleDraft): string {
  const lastPart = (path = "") => path.split("/").findLast((part) => part !== "") ?? "";
  return toName(
    template === "backup" ? `backup ${lastPart(source)}` : lastPart(command.trim().split(" ")[0]),
  );
}

const withSlash = (path: string) => path.trim().replace(/\/*$/u, "/");

/** Returns the problem of a draft, or null. */
export function draftFault(draft: ScheduleDraft): string | null {
  if ((draft.repeat === "day" || draft.repeat === "week") && draft.time === "")
    return "Enter a time.";
  if (draft.template === "command") {
    if (draft.command.trim() === "") return "Enter a command.";
    if (toName(draft.name) + defaultName(draft) === "") return "Enter a name.";
    return (
      confinementFault(draft.options.confinement) ??
      variablesFault(draft.options) ??
      limitsFault(draft.options)
    );
  }

  const isWhole = (path: string) => /^(\/|~\/|~$)/u.test(path.trim());
  if (![draft.source, draft.destination].every(isWhole))
    return "Choose both folders, or enter their full paths, such as ~/Photos.";
  if (withSlash(draft.destination).startsWith(withSlash(draft.source)))
    return "Save the backups outside the folder that is backed up.";
  return null;
}

/** Returns the request for a draft. A changed schedule keeps the settings that the form lacks. */
export function requestOf(draft: ScheduleDraft, schedule: ScheduleView | undefined): AddSchedule {
  const { options } = draft;
  const name = schedule?.name ?? (toName(draft.name) || defaultName(draft));
  const keepsCommand = schedule !== undefined && draft.command === lineOf(schedule);
  const job =
    draft.template === "backup"
      ? {
          command: ["sh", "-c", BACKUP_SCRIPT],
          env: {
            SOURCE: draft.source.trim(),
            DESTINATION: draft.destination.trim(),
            SCHEDULE: name,
          },
          node: draft.backupNode,
        }
      : {
          ...(keepsCommand ? {} : { command: ["sh", "-c", draft.command] }),
          env: envOf(options),
          secrets: options.secrets,
          ...(schedule?.job?.confinement ? { confinement: null } : {}),
          ...confinementField(options.confinement),
          ...(schedule?.job?.memory_mib ? { memory_mib: null } : {}),
          ...(schedule?.job?.cpu_percent ? { cpu_percent: null } : {}),
          ...limitsOf(options),
          node: options.node === "" ? null : options.node,
        };
  const request = { cron: cronOf(draft), work: { job: { ...schedule?.job, ...job } } };
  if (schedule === undefined) return { ...request, name };
  const { zone, missed, overlap, alone } = schedule;
  return { ...request, name, zone, missed, overlap, alone, replace: true };
}
