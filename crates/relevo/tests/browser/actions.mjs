// Runs the actions of the web UI on a cluster with CLUSTER_IP, and checks their previews and results. Those that cut
// power, add or remove nodes, or concern the whole cluster are in whole.mjs.

import { PASSWORD, act, check, start, visitor } from "./browser.mjs";
import { inspect, judge } from "./inspect.mjs";

const browser = await start();
const visit = await visitor(browser, "nodo1.example.com");
const { page, open } = visit;
const [one, two] = ["nodo1.example.com", "nodo2.example.com"];
const resource = (id) => `/manage/resource?id=${id}`;
const node = (name) => `/manage/node?id=${name}`;
const done = new Set();
// All failures are reported together, because one run takes a minute.
const wrong = [];

async function does(path, action, fields, expected) {
  try {
    const effects = await act(visit, path, action, fields);
    done.add(action);
    if (expected) check(effects.some((line) => expected.test(line)), `expected ${expected}, not ${effects.join(" | ")}`);
  } catch (error) {
    wrong.push(`${action} at ${path}: ${error.message.split("\n").slice(0, 3).join(" ")}`);
  }
}

// Waits until a view shows the text.
async function sees(path, text) {
  await open(path);
  await page.locator("main").getByText(text).first().waitFor().catch(() => wrong.push(`${path} does not show "${text}"`));
}

await does("/manage/resources", "create", { id: "WEB", agent: "ocf:pacemaker:Dummy" }, /WEB starts on nodo/);
await sees(resource("WEB"), /^Started$/);
await does(resource("WEB"), "disable", {}, /WEB stops on/);
await sees(resource("WEB"), /^Disabled$/);
await does(resource("WEB"), "enable", {}, /WEB starts on/);
await sees(resource("WEB"), /^Started$/);
await does(resource("WEB"), "together", { other: "CLUSTER_IP", score: "INFINITY" });
await does(resource("WEB"), "after", { other: "CLUSTER_IP" });
await sees("/manage/constraints", "WEB runs with CLUSTER_IP.");
await does(resource("CLUSTER_IP"), "move", { node: two });
await sees("/manage", "Virtual IP 172.31.0.100 on nodo2");
await does(node(two), "standby", {}, /CLUSTER_IP moves from nodo2.example.com to nodo1.example.com/);
await sees("/manage", "Virtual IP 172.31.0.100 on nodo1");
await does(node(two), "unstandby", {});
await does(resource("CLUSTER_IP"), "ban", { node: one }, /CLUSTER_IP moves/);
await sees("/manage", "Clear moves and bans");
await does("/manage", "clear", {});
await does("/manage", "silence", {});
// The change reaches the open page as a live update, which can arrive after the confirmation.
const warning = page.getByRole("link", { name: "Configure fencing" });
await warning.waitFor({ state: "detached" }).catch(() => wrong.push("the silenced warning is still shown"));
await does("/manage/settings", "unsilence", {});
await sees("/manage", "Configure fencing");
await does(resource("CLUSTER_IP"), "prefer", { node: one, score: "50" });
await does(resource("CLUSTER_IP"), "avoid", { node: two, score: "10" });
await sees("/manage/constraints", "CLUSTER_IP prefers nodo1.example.com.");
await does("/manage/constraints", "location-rule", { resource: "WEB", score: "5", rule: "rack eq b" });
await does("/manage/constraints", "ticket", { resource: "WEB", ticket: "T" });
await does("/manage/constraints", "rule-delete", {});
await does(resource("CLUSTER_IP"), "update", { o_lvs_support: "false" });
await sees(resource("CLUSTER_IP"), "lvs_support");
await does(resource("WEB"), "meta", { name: "priority", value: "7" });
await does(resource("WEB"), "unmanage", {});
await sees(resource("WEB"), /^Unmanaged$/);
await does(resource("WEB"), "manage", {});
await does(resource("WEB"), "refresh", {});
await does(resource("CLUSTER_IP"), "restart", {}, /CLUSTER_IP/);
await does("/manage/resources", "create", { id: "EXTRA", agent: "ocf:pacemaker:Dummy" });
await does(resource("CLUSTER_IP"), "demand", { name: "memory", value: "64" });
await does(resource("EXTRA"), "group", { group: "G" });
await sees(resource("EXTRA"), "in G");
await does(resource("EXTRA"), "ungroup", { group: "G" });
await does(resource("EXTRA"), "clone", {});
await sees(resource("EXTRA"), `${one}, ${two}`);
await does(resource("EXTRA-clone"), "unclone", {});
await does(resource("EXTRA"), "delete", {}, /EXTRA stops/);
await does("/manage/resources", "create", { id: "DB", agent: "ocf:pacemaker:Stateful" });
await does(resource("DB"), "promotable", {});
await sees(resource("DB"), /^Promoted:/);
await does(resource("DB-clone"), "delete", {}, /DB stops/);
await does(node(one), "maintenance", {});
await sees(node(one), "maintenance");
await does(node(one), "unmaintenance", {});
await does(node(one), "attribute", { name: "rack", value: "b" });
await does(node(one), "utilization", { name: "cpu", value: "4" });
await sees(node(one), "rack");
await does("/manage/settings", "property", { name: "cluster-delay", value: "50s" });
await does("/manage/settings", "default", { name: "resource-stickiness", value: "3" });
await does("/manage/settings", "op-default", { name: "timeout", value: "25s" });
await does("/manage/access", "role-create", { id: "watch", description: "looks" });
await does("/manage/access", "permission-add", { permission: "write", xpath: "//status" });
await does("/manage/access", "user-create", { user: "ana" });
await does("/manage/access", "user-remove", {});
await does("/manage/access", "assign", { name: "ana" });
await sees("/manage/access", "user ana");
await does("/manage/access", "group-create", { name: "night" });
await does("/manage/access", "group-remove", {});
await does("/manage/access", "permission-delete", {});
await does("/manage/access", "acl-enable", {});
await does("/manage/access", "acl-disable", {});
await does("/manage/access", "role-delete", {});
await does("/manage/fencing", "device-create", { id: "power", agent: "fence_lab", o_password: "pulgar", o_pcmk_host_list: [one] });
await does(resource("power"), "device-update", { o_pcmk_host_list: `${one} ${two}` });
await does("/manage/fencing", "level-add", { level: "1", node: two, devices: "power" });
await does("/manage/fencing", "level-remove", {});
await does(resource("power"), "device-delete", { force: "yes" });
// The test has invalidated this node's tokens.
await sees("/manage/daemons", "this node is not authenticated to it");
await does("/manage/daemons", "auth", { password: PASSWORD });
await does(node(two), "node-stop", {});
await sees(node(two), "offline");
await sees("/manage/daemons", /corosync enabled at boot\s*Stopped/);
await does(node(two), "node-start", {});
await sees(node(two), "online");
await does("/manage/daemons", "disable-all", {});
await does("/manage/daemons", "enable-all", {});
check((await page.locator('a[href*="do=enable-all"]').count()) === 0, "services that start at boot can be enabled again");
await does("/manage/resources", "create", { id: "ONE", agent: "ocf:pacemaker:Dummy" });
await does("/manage/resources", "create", { id: "TWO", agent: "ocf:pacemaker:Dummy" });
await does("/manage/constraints", "order-set", { resources: "ONE TWO" });
await does("/manage/constraints", "together-set", { resources: "ONE TWO" });
await does("/manage/constraints", "ticket-set", { resources: "ONE TWO", ticket: "S" }, /TWO stops/);
await sees("/manage", "is not granted");
await inspect(page, "not-running", true);
await does(resource("WEB"), "delete", {});

// A change of permissions has a preview.
async function permit(control, name, rights, expected, reducesGroup = false) {
  await open("/manage/permissions");
  await page.getByRole("link", { name: control }).click();
  const panel = page.locator("section#panel");
  if (name) await panel.locator("[name=name]").fill(name);
  for (const right of ["read", "write", "grant", "full"]) await panel.locator(`[name=${right}]`).setChecked(rights.includes(right));
  await panel.locator("button[value=look]").click();
  if (reducesGroup) {
    await panel.getByLabel("Also withdraw write, grant from the group haclient").check();
    await panel.locator("button[value=look]").click();
  }
  await panel.getByText(expected).waitFor();
  await inspect(page, `permit-${name || control}`.replaceAll(" ", "-"));
  await panel.locator("button[value=go]").click();
  await page.locator("#told .notice.ok").waitFor();
}
await permit("Add user or group", "ana", ["read", "grant"], "User ana will still be allowed to modify the cluster, through the group haclient.");
await sees("/manage/permissions", "User ana: read, write, grant");
await permit("Edit User ana", "", ["read"], "User ana will no longer be allowed to modify the cluster and change permissions and ACLs.", true);
await sees("/manage/permissions", /Group haclient: read view the cluster$/);
await permit("Add user or group", "eva", ["write"], "User eva will be allowed to modify the cluster.");
await permit("Edit User eva", "", [], "The entry of eva will be removed.");
await permit("Edit Group haclient", "", ["read", "write", "grant"], "Group haclient will be allowed to modify the cluster");

// A simulation has no button that applies it.
await open(`${node(one)}&do=down&node=${one}`);
await page.locator(".effects li").first().waitFor();
check((await page.locator("button[value=go]").count()) === 0, "a question must not do anything");

// Enter does not apply a dangerous action.
await open(`${resource("ONE")}&do=delete&resource=ONE`);
check((await page.locator(":focus").textContent()) === "Cancel", "a deletion has the focus");

// A refusal is shown.
await open("/manage/resources?do=create&agent=ocf:heartbeat:IPaddr2&id=CLUSTER_IP");
await page.fill("[name=o_ip]", "172.31.0.101");
await page.click("button[value=look]");
await page.getByText("'CLUSTER_IP' already exists").waitFor();
await inspect(page, "refused");

// A concurrent change of the same object is detected.
const other = await visitor(browser, "nodo2.example.com");
await open(`${resource("CLUSTER_IP")}&do=update&resource=CLUSTER_IP`);
await page.fill("[name=o_ip]", "172.31.0.100");
await page.locator("section#panel details > summary").click();
await page.selectOption("[name=o_lvs_support]", "true");
await page.click("button[value=look]");
await page.locator("button[value=go]").waitFor();
await act(other, resource("CLUSTER_IP"), "update", { o_arp_count: "3" });
await page.click("button[value=go]");
await page.getByText("The configuration was changed in the meantime").waitFor();
await inspect(page, "overtaken");

// So is its deletion while the form is open.
await act(visit, "/manage/resources", "create", { id: "SHORT", agent: "ocf:pacemaker:Dummy" });
await open(`${resource("SHORT")}&do=disable&resource=SHORT`);
await act(other, resource("SHORT"), "delete", {});
await page.click("button[value=go]");
await page.getByText("SHORT no longer exists").waitFor();
await inspect(page, "gone");

wrong.push(...visit.faults);
check(wrong.length === 0, wrong.join("\n"));
judge();
console.log(`done: ${[...done].sort().join(" ")}`);
await browser.close();
