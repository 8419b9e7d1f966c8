// The household starts its services, models and jobs, and uses them.

import { writeFileSync } from "node:fs";
import { get } from "node:http";

import { drawIcon } from "../../replay/icon.mjs";
import { waitUntil } from "../../support/seed.mjs";
import {
  findDialog,
  findSection,
  photograph,
  press,
  see,
  show,
  WINDOW,
} from "../camera.mjs";
import { attic, kitchen } from "../computers.mjs";

/** Mean pause between two requests to each web service, in milliseconds. */
const VISITS = {
  photos: 420,
  wiki: 1_500,
  notes: 4_000,
  recipes: 7_000,
  calendar: 5_000,
};
const PATHS = [
  "/",
  "/albums",
  "/albums/summer",
  "/search?q=beach",
  "/albums/birthday",
];

export async function prepare() {
  for (const [index, name] of Object.keys(VISITS).entries())
    writeFileSync(`/srv/${name}.png`, drawIcon(index));

  await Promise.all([
    kitchen.run("covey adopt library --yes"),
    startServices(),
    startModels(),
  ]);
  for (const name of Object.keys(VISITS)) visit(name);

  await Promise.all([editNotes(), updateRecipes(), startJobs()]);
}

function startServices() {
  return kitchen.run(`
    mkdir /srv/notes
    for note in garden holiday shopping taxes; do seq $((\${#note} * 90)) >/srv/notes/$note.md; done
    for secret in API_TOKEN MAIL_PASSWORD; do echo example | covey secret set $secret; done

    serve() { covey start "$@" --port 0 --lan -- python3 server.py; }
    serve photos --on kitchen --data-from /srv/notes --keep-data --secret MAIL_PASSWORD
    serve notes --on attic --data-from /srv/notes --keep-data
    serve recipes --on attic --env THEME=light --memory 256 --secret API_TOKEN
    # An agent with data would wait for half a minute before it moves.
    serve wiki --on laptop
    serve calendar --on laptop
  `);
}

function startModels() {
  return kitchen.run(`
    serve() {
      covey start "$1" --on "$2" --port 0 --models -e "ANSWER=$4" -e "REASON=$5" -- python3 server.py "$3"
    }
    serve qwen kitchen qwen3:8b No 'A mirror also copies every deletion to the second disk.'
    serve gemma attic gemma3:4b No 'It helps when a disk fails, but not after a fire or a mistake.'
  `);
}

/** Sends requests to a web service through kitchen, until the sandbox ends. */
function visit(name, count = 0) {
  const { hostname, port } = new URL(kitchen.panel);
  const headers = { host: `${name}.localhost:${port}` };
  const path = PATHS[count % PATHS.length];

  // A request may fail while its service moves.
  get({ hostname, port, path, headers }, (response) => response.resume()).on(
    "error",
    () => {},
  );
  setTimeout(visit, 2 * Math.random() * VISITS[name], name, count + 1);
}

/** Changes the files of `notes`, with a snapshot after each change. */
async function editNotes() {
  const readNewest = async () =>
    JSON.parse(await attic.run("covey data ls notes --json")).snapshots[0].id;

  for (const edit of [
    "seq 200 >>shopping.md",
    "seq 400 >ideas.md",
    "rm taxes.md",
  ]) {
    const previous = await waitUntil("notes has a snapshot", readNewest);
    await attic.run(`covey exec notes -- sh -c 'cd "$COVEY_DATA"; ${edit}'`);
    await waitUntil(
      "notes has a new snapshot",
      async () => (await readNewest()) !== previous,
    );
  }
}

function updateRecipes() {
  return kitchen.run(`
    covey agent set recipes --env THEME=dark
    covey agent set recipes --env UNITS=metric limits.memory_mib=512
  `);
}

/** Adds two schedules with some runs, and a batch of jobs that outlasts the pictures. */
async function startJobs() {
  await kitchen.run(`
    covey schedule add backup '0 2 * * *' -- tar -czf /srv/notes.tar.gz -C /srv notes
    covey schedule add tidy-up '0 * * * *' -- find /srv/notes -name '*.tmp' -delete
    covey schedule run backup
    covey schedule run tidy-up
    covey run -- du -sh /srv/notes
  `);

  // The command ends with the sandbox.
  kitchen
    .run(
      `
    cd
    echo 'head -c 16M /dev/urandom | gzip | wc -c; sleep $(($1 % 5 + 4))' >render.sh
    covey map --name film --send render.sh -- sh render.sh {} ::: $(seq 250)
  `,
    )
    .catch(() => {});
}

export const pictures = {
  async logs(page) {
    await show(page, "#/agents/photos?tab=logs", WINDOW);
    await see(page, "/albums/summer");
    return page;
  },

  async versions(page) {
    await show(page, "#/agents/recipes?tab=versions");
    await see(page, "UNITS");
    return findSection(page, "Versions");
  },

  async move(page) {
    await show(page, "#/agents/photos", { ...WINDOW, height: 440 });
    await press(page, "Move…");
    await findDialog(page).getByRole("combobox").selectOption(attic.id);
    return page;
  },

  async snapshots(page) {
    await show(page, "#/agents/notes?tab=data");
    await see(page, "Newest");
    return findSection(page, "Snapshots");
  },

  async restore(page) {
    await show(page, "#/agents/notes?tab=data");
    await page.getByLabel("Open the snapshot").nth(3).click();
    await see(findDialog(page), "taxes.md");
    return findDialog(page);
  },

  async "sync-replication"(page) {
    await attic.run("covey agent set notes data.synchronous=true");
    await show(page, "#/agents/notes?tab=data", { ...WINDOW, height: 472 });
    await see(page, "Copies each write over HTTP");
    await see(page, "Not covered");
    await photograph(page, "sync-replication");

    // The later pictures show the default.
    await attic.run("covey agent set notes data.synchronous=false");
  },

  async schedule(page) {
    await show(page, "#/jobs");
    await press(page, "Add a schedule");

    const form = findDialog(page);
    await form.getByText("Run a command", { exact: true }).click();
    await form
      .getByLabel("Command", { exact: true })
      .fill("python3 /srv/scripts/report.py");
    await form.getByLabel("Name", { exact: true }).fill("report");
    return form;
  },

  async "remove-computer"(page) {
    await show(page, `#/computers/${attic.id}`);
    await press(page, "Retire attic");
    await findDialog(page).getByRole("listitem").first().waitFor();
    return findDialog(page);
  },
};
