// The page of a virtual IP that its check has moved twice, and whose check is now disabled. The second argument is a third host,
// which no fence device lists.

import { PASSWORD, apply, check, checkReadOnly, click, start, team } from "./browser.mjs";
import { inspect } from "./inspect.mjs";

const { language, say, administrator, writer, reader, leave } = await team(await start(), "nodo1.example.com");
const path = "/manage/resource?id=vip";
const failure = say("the check failed", "la comprobación falló");

const viewer = await reader();
await checkReadOnly(viewer, path, "do=vip-repair&resource=vip");
check((await viewer.page.locator("#moves li").filter({ hasText: failure }).count()) === 2, await viewer.page.locator("#moves").innerText());
await viewer.open("/manage/timeline");
const failovers = viewer.page.getByRole("row").getByRole("link", { name: say("A check of vip failed", "Falló una comprobación de vip") });
check((await failovers.count()) === 2, await viewer.page.locator("main").innerText());
await click(failovers.first());
await viewer.page.locator("rect.start").first().waitFor();

// Changing the nodes needs the full permission.
const second = await writer();
await second.open(path);
await second.page.locator(".events").getByText(failure).first().waitFor();
check((await second.page.locator('#virtual-ip a[href*="do=vip-"]').count()) === 0, "a writer may change the nodes");

const { page, open } = await administrator();
const nodes = page.locator("#virtual-ip");
const third = nodes.locator(".rows > li").filter({ hasText: "nodo3" });
const look = () => click(page.locator("button[value=look]"));

await open(path);
await click(nodes.getByRole("link", { name: say("Repair", "Reparar") }));
await inspect(page, `vip-repair-${language}`);
await apply(page);
await nodes.getByText(say("Healthy", "Sano"), { exact: true }).nth(1).waitFor();

await click(nodes.getByRole("link", { name: say("Add a node", "Añadir un nodo") }));
await page.locator("#panel .caution").getByText(say("no fence device covers", "ningún dispositivo cubre")).waitFor();
await page.fill("[name=host]", process.argv[3]);
await page.fill("[name=password]", PASSWORD);
await inspect(page, `vip-node-add-${language}`);
await apply(page);
await page.locator("#told .caution").getByText(say("nodo3.example.com cannot be fenced", "el fencing de nodo3")).waitFor();
check(!(await page.locator("#told").innerText()).includes("Waiting"), "the result shows outdated progress");
await third.getByText(say("Healthy", "Sano"), { exact: true }).waitFor();
await inspect(page, `vip-${language}`, language === "en");

// On a phone, each of three nodes has a row of its own, and its name is not broken.
const phone = await reader({ viewport: { width: 375, height: 700 } });
const names = await phone.page.locator("article.node h2 a").evaluateAll((links) => links.map((link) => link.getBoundingClientRect().toJSON()));
check(names.length === 3 && names.every((box) => box.x === names[0].x && box.height < 30), JSON.stringify(names));

await viewer.open("/manage/checkpoints");
const latest = await viewer.page.locator("tbody tr").first().innerText();
check(latest.includes(say("node nodo3.example.com created", "se creó nodo nodo3.example.com")), latest);

// Neither a link nor another name confirms a removal.
const name = await third.locator("strong").textContent();
await open(`${await third.getByRole("link", { name: say("Remove", "Quitar") }).getAttribute("href")}&remove-node=${name}`);
check((await page.locator("button[value=go]").count()) === 0, "a link has confirmed the removal");
await page.fill("[name=remove-node]", "nodo2.example.com");
await look();
await page.getByRole("alert").getByText(say(`To remove ${name}`, `Para quitar ${name}`)).waitFor();
await page.fill("[name=remove-node]", name);
await look();
await page.locator(".effects").getByText(say(`Remove ${name} from the cluster`, `Quitar ${name} del clúster`)).waitFor();
await inspect(page, `vip-remove-${language}`);
await apply(page);
await third.waitFor({ state: "detached" });
await leave();
