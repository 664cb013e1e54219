// A standby and a move of the resource LOCAL, which runs on nodo1 and fails to start on nodo2.

import { apply, check, click, confirm, start, team } from "./browser.mjs";
import { inspect } from "./inspect.mjs";

const { language, say, administrator, writer, leave } = await team(await start(), "nodo1.example.com");
const { page, open } = await writer();
const alert = page.locator("section#panel [role=alert]");
const card = (name) => page.locator("article.node").filter({ has: page.getByRole("heading", { name }) });
const move = () => click(card("nodo1").locator(".chip").filter({ hasText: "LOCAL" }).getByRole("link", { name: say("Move", "Mover") }));

async function applyInVain(words) {
  await confirm(page);
  await alert.getByText(words).waitFor({ timeout: 300_000 });
}

// The standby is undone, and its two writes are one row.
const history = await administrator();
await click(card("nodo1").getByRole("link", { name: say("Standby", "Poner en standby") }));
await applyInVain("was undone");
await history.open("/manage/checkpoints");
const rows = await history.page.locator("tbody tr").allTextContents();
check(rows[0].includes("ana") && !rows.join().includes("standby=on"), rows.join("\n"));

// The checkpoint between them cannot be restored by its address either.
const before = Number(await history.page.locator("select[name=from]").inputValue());
await history.open(`/manage/checkpoints?do=undo&checkpoint=${before + 1}`);
await history.page.getByRole("alert").getByText(say("in the middle of a command", "en mitad de una orden")).waitFor();
check((await history.page.locator("button[value=go]").count()) === 0, "an incomplete checkpoint can be restored");

// The failure is the reason for refusing a move, and for its result once the failure has been cleaned up.
const cause = say("start operation of LOCAL failed on nodo2", "operación start de LOCAL falló en nodo2");
await open("/manage");
await move();
await alert.getByText(cause).waitFor();
await page.locator("option").getByText(say("(failed there)", "(falló allí)")).waitFor({ state: "attached" });

await open("/manage");
await click(card("nodo2").getByRole("link", { name: say("Clean up", "Limpiar") }));
await apply(page);
await card("nodo2").locator(".chip.bad").waitFor({ state: "detached" });
await move();
await applyInVain(cause);
await inspect(page, `move-failed-${language}`);
await leave();
