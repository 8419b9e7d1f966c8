// The household gives its cluster an address and a domain, with BIND and pebble on attic.

import { waitUntil } from "../../support/seed.mjs";
import { see, show, WINDOW } from "../camera.mjs";
import { attic, kitchen, laptop } from "../computers.mjs";

const IP = "192.168.1.250";
const DOMAIN = "home.example.org";
/** Address of attic, which is also the resolver of the sandbox. */
const SERVER = "192.168.1.21";
const SECRET = btoa("the secret of the pictures' zone");
/** Lifetime of a certificate of Let's Encrypt, in seconds. */
const LIFETIME_S = 90 * 86_400;

export async function prepare() {
  await laptop.restorePower();
  await laptop.run("covey node portable on");
  await Promise.all([startServers(), ...[kitchen, attic].map(startHelper)]);

  await kitchen.run(`
    covey address set ${IP}
    echo ${SECRET} | covey address domain ${DOMAIN} --provider rfc2136 \\
      --option server=${SERVER} --option key-name=covey \\
      --acme-url https://${SERVER}:14000/dir --acme-root /srv/domain/api-root.pem
  `);
}

async function startServers() {
  await attic.run(`
    script=$PWD/../../cluster/agents/domain_servers.sh
    mkdir /srv/domain
    cd /srv/domain
    sh "$script" ${SERVER} ${LIFETIME_S} ${SECRET}
  `);

  await waitUntil("pebble answers, and BIND has the record", () =>
    attic.run(`
      curl -fsS --cacert /srv/domain/api-root.pem https://${SERVER}:14000/dir
      printf '%s\\n' 'server ${SERVER}' 'add *.${DOMAIN} 60 A ${IP}' send |
        nsupdate -y hmac-sha256:covey:${SECRET}
    `),
  );
}

function startHelper(computer) {
  return computer.run(`
    helper=$(dirname "$COVEY_BIN")/covey-address-helper
    "$helper" allow ${IP} --user root --config ~/allowed
    "$helper" serve --config ~/allowed --folder ~/address >/dev/null 2>&1 &
  `);
}

export const pictures = {
  async address(page) {
    await show(page, "#/settings?tab=address", { ...WINDOW, height: 900 });
    await see(page, `https://photos.${DOMAIN}`);
    await see(page, "in this network");
    return page;
  },
};
