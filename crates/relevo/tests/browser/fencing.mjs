// Sets up fencing from the overview, on nodes for which only a device entered by hand is possible. The second argument
// is the password that the user types first. The right one is "good".

import { apply, check, checkReadOnly, click, start, team } from "./browser.mjs";
import { inspect } from "./inspect.mjs";

const { language, say, administrator, writer, reader, leave } = await team(await start(), "nodo1.example.com");

await checkReadOnly(await reader(), "/manage/fencing", "do=protect");

// A writer may create a device, but not run the procedure.
const second = await writer();
await second.open("/manage/fencing?do=protect");
await second.page.getByRole("link", { name: say("Create fence device", "Crear dispositivo de fencing") }).waitFor();
check((await second.page.locator('section#panel, a[href$="do=protect"]').count()) === 0, "a writer is offered the procedure");

const { page } = await administrator();
const panel = page.locator("section#panel");
const card = (title) => panel.locator(".card").filter({ hasText: title });

async function enterPassword(password) {
  await panel.locator("[name=o_password]").fill(password);
  await click(panel.locator("button[value=look]"));
  await apply(page);
}

// The first click.
await click(page.getByRole("link", { name: say("Fencing off", "Sin fencing") }));
await card("IPMI").getByText(say("No BMC was found on nodo1", "No se ha encontrado un BMC en nodo1")).waitFor();
check((await panel.locator("pre, [role=alert]").count()) === 0, "the dialog shows errors or terminal output");
check(!(await panel.innerText()).includes(" --"), "the dialog names options of a command");
await inspect(page, `fencing-cards-${language}`, language === "en");

// The second, third and fourth.
const manual = card(say("Another device", "Otro dispositivo"));
await manual.locator("[name=agent]").fill("fence_lab");
await click(manual.getByRole("button"));
await enterPassword(process.argv[3]);

const devices = card(say("Configured devices", "Dispositivos configurados"));
if (process.argv[3] !== "good") {
  await devices.getByText(say("Test failed", "Prueba fallida")).waitFor();
  check((await devices.innerText()).includes("nodo1.example.com, nodo2"), await devices.innerText());
  check((await panel.locator("button[value=go]").count()) === 0, "a device that has failed is offered");
  check(!(await page.locator("#told").innerText()).includes(" --"), "the result names options of a command");
  await inspect(page, `fencing-failed-${language}`);
  await click(devices.getByRole("link", { name: say("Edit power", "Editar power") }));
  await enterPassword("good");
}

// The fifth.
await devices.getByText(say("Selected", "Seleccionado")).waitFor();
await panel.getByText(say("a node that fails will be fenced", "se hará fencing del nodo que falle")).waitFor();
await inspect(page, `fencing-ready-${language}`);
await apply(page);
await leave();
