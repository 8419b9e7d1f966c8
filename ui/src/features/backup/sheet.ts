// Texts of the recovery sheet, which are the same on paper and in the saved file.

import { formatDateMinute } from "$lib/format/time";
import type { RecoverySheet, SheetField } from "$lib/ipc/bindings";

export const TITLE = "Covey recovery sheet";
export const ADVICE =
  "Keep this sheet outside your home. If your computers are lost, nobody can open the backup without it. Anyone who has it can read all your data.";
const STEPS_WITH_COVEY = [
  "Install Covey on a new computer, and Docker if you use compose stacks.",
  'Open Covey, and choose "Restore from a backup".',
  "Paste the recovery code, or type the fields above.",
  'Choose "Restore everything", check the plan, and confirm when the files are back.',
];
const RCLONE_STEP =
  'Install rclone. If the login above has expired, run "rclone config", and create the remote again under the same name. Then type only the repository and the password, instead of the code.';
export const WITHOUT_COVEY =
  'Install restic (restic.net), and run these commands as root, so that files get their owners back. Replace NAME with the name of a stack or program. Then read README.txt in the folder "restored".';

export const stepsOf = ({ repository }: Pick<RecoverySheet, "repository">): string[] =>
  repository.startsWith("rclone:")
    ? STEPS_WITH_COVEY.toSpliced(1, 0, RCLONE_STEP)
    : STEPS_WITH_COVEY;

export const subtitleOf = ({ cluster, created }: RecoverySheet): string =>
  `${cluster}, ${formatDateMinute(created)}`;

/** Returns the fields in the order of the form that takes them: address, password, login. */
export const fieldsOf = ({ fields, password }: RecoverySheet): SheetField[] =>
  fields.toSpliced(1, 0, { label: "Password", value: password });

export function sheetText(sheet: RecoverySheet): string {
  const paragraphs = [
    [TITLE, subtitleOf(sheet)],
    [ADVICE],
    fieldsOf(sheet).map(({ label, value }) => `${label}: ${value}`),
    ["Restore with Covey", ...stepsOf(sheet).map((step, index) => `${index + 1}. ${step}`)],
    ["Restore without Covey", WITHOUT_COVEY],
    sheet.restic_commands,
    ["Recovery code", sheet.code],
  ];
  return paragraphs.map((lines) => `${lines.join("\n")}\n`).join("\n");
}
