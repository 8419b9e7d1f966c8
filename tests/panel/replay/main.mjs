// `npm run replay -- [SCENE] [PORT]` serves the panel of the last build with a recorded scene.

import { tick } from "./generate.mjs";
import { SCENES } from "./scenes.mjs";
import { serve } from "./server.mjs";

const [scene = "three", port = "4199"] = process.argv.slice(2);
const node = SCENES[scene]();
const { url } = await serve(node, { port: Number(port) });
if (scene === "load") setInterval(() => tick(node), 1_000);
process.stdout.write(`${scene}: ${url}\n`);
