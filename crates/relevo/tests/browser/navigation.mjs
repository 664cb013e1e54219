// The main menu on a phone, and the notice that no one would be notified.

import { act, check, click, start, team } from "./browser.mjs";
import { inspect } from "./inspect.mjs";

const { language, say, writer, reader, leave } = await team(await start(), "nodo1.example.com");
const viewport = { width: 360, height: 740 };
const noOne = say("would notify no one", "no avisaría a nadie");

const { page, open } = await reader({ viewport });
const sections = say(
  ["Resources", "Nodes", "Fencing", "Incidents", "Notifications", "History", "Settings"],
  ["Recursos", "Nodos", "Fencing", "Incidentes", "Notificaciones", "Historial", "Configuración"],
);
for (const name of sections) {
  await click(page.locator("header nav").getByRole("link", { name }));
  await page.getByRole("heading", { name, level: 1 }).waitFor();
  for (const link of await page.locator("nav a").all()) {
    const { x, width } = await link.boundingBox();
    check(x >= 0 && x + width <= viewport.width, `${await link.textContent()} is off the screen`);
  }
}
await open("/manage/resources");
await click(page.locator("nav.tabs").getByRole("link", { name: say("Constraints", "Restricciones") }));

for (const path of ["/manage/incidents", "/manage/notifications", "/manage"]) {
  await open(path);
  await page.getByText(noOne).waitFor();
}
check((await page.locator("#unnotified a").count()) === 0, "a reader is asked to add a target");

// The notice on the reader's open page follows the writer's changes.
const other = await writer({ viewport });
await click(other.page.locator("#unnotified a"));
await inspect(other.page, `unnotified-${language}`);
await act(other, "/manage/notifications", "notify-script", { script: "/bin/true", untested: true });
await page.getByText(noOne).waitFor({ state: "detached" });
await act(other, "/manage/notifications", "notify-remove");
await page.getByText(noOne).waitFor();
await leave();
