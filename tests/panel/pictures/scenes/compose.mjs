// The computers form a cluster, and Docker Compose runs a stack on kitchen.

import { join, waitUntil } from "../../support/seed.mjs";
import { findDialog, press, show } from "../camera.mjs";
import { attic, kitchen, laptop } from "../computers.mjs";

export async function prepare() {
  await kitchen.run(`
    covey setting set cluster.name=Household voters.probation=1s
    # The load of the machine would appear as a problem of each computer.
    covey setting set alerts.cpu=0 alerts.memory=0 alerts.disk=0
  `);
  for (const computer of [attic, laptop])
    await join(kitchen, computer, "admin");

  await Promise.all([kitchen, attic].map(startDocker));
  await kitchen.run(`
    mkdir /srv/library
    cp ../../../examples/import/compose.yaml /srv/library
    cd /srv/library
    # The first version of Compose takes the name from the folder only.
    sed -i /^name:/d compose.yaml
    docker-compose up --detach
    docker-compose exec -T db dd if=/dev/urandom of=/var/lib/postgresql/data/base bs=1M count=12
  `);
}

/** Starts an engine in which BusyBox stands in for the images of the stack. */
async function startDocker(computer) {
  const { home, name, socket } = computer;
  computer.spawn(
    "dockerd",
    `--host=${socket}`,
    `--data-root=${home}/docker`,
    `--exec-root=/run/${name}`,
    `--pidfile=/run/${name}.pid`,
    "--exec-opt=native.cgroupdriver=cgroupfs",
    "--cgroup-parent=/covey-pictures",
  );
  await waitUntil(`Docker answers on ${name}`, () => computer.run("docker ps"));

  await computer.run(`
    mkdir -p ~/image/bin
    cd ~/image
    cp "$(command -v busybox)" bin
    chroot . /bin/busybox --install /bin
    touch index.html
    tar -c . | docker import --change 'CMD trap exit TERM; httpd -f -p 8080 & wait' - adminer:5
    docker tag adminer:5 postgres:17
  `);
}

export const pictures = {
  async adopt(page) {
    await show(page, "#/");
    await press(page, "Adopt library");

    const dialog = findDialog(page);
    await dialog
      .getByRole("button", { name: "Adopt library" })
      .click({ trial: true });
    return dialog;
  },
};
