// The household turns on HTTPS, and looks through the settings.

import { see, show, WINDOW } from "../camera.mjs";
import { kitchen } from "../computers.mjs";

const LOW_WINDOW = { ...WINDOW, height: 540 };

export function prepare() {
  return kitchen.run("covey https on");
}

export const pictures = {
  async settings(page) {
    await show(page, "#/settings?tab=data", LOW_WINDOW);
    return page;
  },

  async secrets(page) {
    await show(page, "#/settings?tab=secrets", LOW_WINDOW);
    await see(page, "API_TOKEN");
    return page;
  },

  async notifications(page) {
    await show(page, "#/settings?tab=notifications", LOW_WINDOW);
    await page
      .locator("main form")
      .getByRole("textbox")
      .fill("https://ntfy.sh/your-own-topic");
    return page;
  },

  async https(page) {
    await show(page, "#/settings?tab=devices", WINDOW);
    await see(page, "https://photos");
    return page;
  },
};
