// The cards of the overview, on a cluster with CLUSTER_IP and a promotable clone whose instance on nodo2 has failed.

import { apply, check, checkReadOnly, click, start, team } from "./browser.mjs";
import { inspect } from "./inspect.mjs";

const { language, say, writer, reader, leave } = await team(await start(), "nodo1.example.com");
const card = (page, name) => page.locator("article.node").filter({ has: page.getByRole("heading", { name }) });

const viewer = await reader();
await checkReadOnly(viewer, "/manage", "do=standby&node=nodo1.example.com");
await card(viewer.page, "nodo1").locator(".chip.ok").filter({ hasText: "DB" }).waitFor();
await card(viewer.page, "nodo2").locator(".chip.bad").filter({ hasText: "DB" }).getByText("Simulated failure").waitFor();

const { page } = await writer();
await inspect(page, `overview-degraded-${language}`, language === "en");

// One click shows the effects, and the second applies them.
async function inTwoClicks(place, name, effect) {
  await click(place.getByRole("link", { name }));
  await page.locator(".effects").getByText(effect).first().waitFor();
  await apply(page);
  check(new URL(page.url()).pathname === "/manage", `${name} leads to ${page.url()}`);
}

await inTwoClicks(card(page, "nodo2"), say("Clean up", "Limpiar"), say(/^DB.* starts on nodo2/, /^DB.* se inicia en nodo2/));
await card(page, "nodo2").locator(".chip.ok").filter({ hasText: "DB" }).waitFor();

const address = (node) => card(page, node).locator(".chip.ok").filter({ hasText: "CLUSTER_IP" });
const [from, to] = (await address("nodo1").count()) > 0 ? ["nodo1", "nodo2"] : ["nodo2", "nodo1"];
const moves = say(/^CLUSTER_IP moves/, /^CLUSTER_IP se mueve/);
await inTwoClicks(address(from), say("Move", "Mover"), moves);
await address(to).waitFor();

await inTwoClicks(card(page, to), say("Standby", "Poner en standby"), moves);
await address(from).waitFor();
await inTwoClicks(card(page, to), say("Unstandby", "Quitar de standby"), say(/^DB.* starts/, /^DB.* se inicia/));
check(!(await page.locator("#told").textContent()).includes("not probed"), await page.locator("#told").textContent());
await card(page, to).locator(".chip.ok").waitFor();

const promoted = (node) => card(page, node).locator(".chip.ok").filter({ hasText: say(/DB\s*Promoted/, /DB\s*Promovido/) });
await inTwoClicks(promoted(from), say("Move", "Mover"), say(`DB is promoted on ${to}`, `DB se promueve en ${to}`));
await promoted(to).waitFor();
await inspect(page, `overview-healthy-${language}`, language === "en");
await leave();
