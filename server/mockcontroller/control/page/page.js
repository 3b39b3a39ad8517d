// The page of the clusters behind a control port. It asks the port, as any other program can: GET /openapi.json.

const MARK = "__decommissioned_controller";
const WAIT_S = 10;
const MOST_SHOWN = 500;
const SHOWN_RECORDS = ["RegisterControllerRecord", "RegisterBrokerRecord", "FeatureLevelRecord"];

const byId = (id) => document.getElementById(id);
const token = new URLSearchParams(location.hash.slice(1)).get("token");
let current = null;
let follower = null;

async function ask(method, path, body, signal) {
  const headers = token ? { Authorization: `Bearer ${token}` } : {};
  if (body) headers["Content-Type"] = "application/json";
  const response = await fetch(path, { method, headers, signal, body: body && JSON.stringify(body) });
  const answer = response.status === 204 ? null : await response.json();
  if (response.ok) return answer;
  throw Object.assign(new Error(answer.error), { status: response.status });
}

// Does what a button asks for, and says where that fails.
async function attempt(action) {
  byId("message").textContent = "";
  try {
    await action();
  } catch (error) {
    byId("message").textContent = error.message;
  }
}

function element(name, content, attributes = {}) {
  const made = Object.assign(document.createElement(name), attributes);
  made.append(...[content].flat());
  return made;
}

const row = (...cells) => element("tr", cells.map((cell) => element("td", cell)));
const button = (text, action) => element("button", text, { onclick: () => attempt(async () => { await action(); await refresh(); }) });

// Leaves what is as before, since it may have the focus.
function replace(parent, children) {
  const made = element("div", children);
  if (parent.innerHTML !== made.innerHTML) parent.replaceChildren(...children);
}

function fill(table, rows) {
  replace(byId(table).querySelector("tbody"), rows);
  byId(table).closest("section").hidden = !rows.length && table === "brokers";
}

function ranges(record) {
  const found = record.features.find((one) => one.name === "metadata.version");
  return found ? `${found.minSupportedVersion} to ${found.maxSupportedVersion}` : "unknown";
}

function whatIs(record, state) {
  if (record.features.some((one) => one.name === MARK)) return "decommissioned";
  if (state.nodes.some((one) => one.id === record.controllerId && one.runs)) return "runs";
  return state.voters.includes(record.controllerId) ? "voter, gone" : "left behind";
}

async function refresh() {
  const path = `/clusters/${current}`;
  const [state, faults, upgrade] = await Promise.all(
    [`${path}/state?types=${SHOWN_RECORDS}`, `${path}/faults`, `${path}/upgrade`].map((one) => ask("GET", one)),
  );
  const records = (type) => state.metadata[type] ?? [];
  fill("nodes", state.nodes.map((one) => row(
    `${one.id}`,
    one.address,
    !one.runs ? "was killed" : one.id === state.active_id ? `leads in epoch ${state.epoch}` : "follows",
    !one.runs ? button("Start", () => ask("POST", `${path}/nodes/${one.id}/start`))
      : state.nodes.length === 1 ? ""
        : [button("Kill", () => ask("POST", `${path}/nodes/${one.id}/kill`)), " ",
          one.id === state.active_id ? "" : button("Elect", () => ask("POST", `${path}/nodes/${one.id}/elect`))],
  )));
  fill("registrations", records("RegisterControllerRecord").map((one) => row(
    `${one.controllerId}`, whatIs(one, state), ranges(one),
  )));
  fill("brokers", records("RegisterBrokerRecord").map((one) => row(
    `${one.brokerId}`, one.endPoints.map((end) => `${end.host}:${end.port}`).join(", "), one.fenced ? "fenced" : "serves",
  )));
  fill("features", records("FeatureLevelRecord").map((one) => row(one.name, `${one.featureLevel}`)));
  fill("faults", faults.map((one) => row(
    Object.entries(one.words).map(([word, value]) => word === "api" ? value : `${word}=${JSON.stringify(value)}`).join(" "),
    `${one.hits}`,
    button("Remove", () => ask("DELETE", `${path}/faults/${one.id}`)),
  )));
  Object.assign(byId("verdict"), { textContent: upgrade.lines[0], className: upgrade.blocked ? "bad" : "good" });
  replace(byId("upgrade"), upgrade.sections.flatMap(reportSection));
}

// A section of the upgrade report: a table, or a list of items with their details and commands.
function reportSection({ title, items, rows: [header, ...rows], numbered }) {
  const item = ({ text, details, commands }) => element("li", [
    text,
    ...details.length ? [element("ul", details.map((detail) => element("li", detail)))] : [],
    ...commands.map((command) => element("pre", element("code", command))),
  ]);
  return [element("h3", title), header
    ? element("table", [element("tr", header.map((name) => element("th", name))), ...rows.map((cells) => row(...cells))])
    : element(numbered ? "ol" : "ul", items.map(item))];
}

// A request as a line, which opens to its bytes.
function request(one) {
  const body = JSON.stringify(one.body);
  const line = element("summary", [`${one.api} v${one.version} `, element("span", `${one.client_id ?? ""} → ${one.node} ${body}`)]);
  const details = element("details", line);
  details.ontoggle = () => attempt(async () => {
    if (!details.open || details.querySelector("table")) return;
    const explained = await ask("GET", `/clusters/${current}/requests/${one.offset}`);
    const head = element("thead", element("tr", ["offset", "bytes", "field", "value"].map((name) => element("th", name))));
    const rows = explained.rows.filter((field) => field.length).map((field) => row(
      `${field.offset}`, element("span", field.raw, { className: "bytes" }), field.path || field.name,
      `${JSON.stringify(field.value)} ${field.note}`,
    ));
    details.append(element("table", [head, element("tbody", rows)]));
  });
  return element("li", details);
}

async function follow(signal) {
  let offset = 0;
  while (!signal.aborted) {
    try {
      const came = await ask("GET", `/clusters/${current}/requests?offset=${offset}&wait=${WAIT_S}`, null, signal);
      offset = came.at(-1).offset + 1;
      byId("none").hidden = true;
      const list = byId("requests");
      list.prepend(...came.reverse().map(request));
      while (list.children.length > MOST_SHOWN) list.lastChild.remove();
    } catch (error) {
      if (signal.aborted) return;
      if (error.status !== 408) throw error;
    }
    await refresh();
  }
}

async function show(id) {
  follower?.abort();
  follower = new AbortController();
  current = id;
  byId("requests").replaceChildren();
  byId("none").hidden = false;
  const cluster = await ask("GET", `/clusters/${id}`);
  byId("address").textContent = cluster.bootstrap_controller;
  await refresh();
  document.querySelector("main").hidden = false;
  attempt(() => follow(follower.signal));
}

async function list(chosen) {
  const clusters = await ask("GET", "/clusters");
  byId("clusters").replaceChildren(...clusters.map((one) => element("option", `${one.id}: ${one.cluster_id}`, { value: one.id })));
  if (!clusters.length) {
    byId("message").textContent = "There is no cluster yet.";
    return;
  }
  byId("clusters").value = chosen ?? clusters.at(-1).id;
  await show(byId("clusters").value);
}

byId("clusters").onchange = (event) => attempt(() => show(event.target.value));
byId("make").onclick = () => attempt(async () => list((await ask("POST", "/clusters", {})).id));
byId("fault").onsubmit = (event) => {
  event.preventDefault();
  attempt(async () => {
    await ask("POST", `/clusters/${current}/faults`, { api: byId("words").value });
    byId("words").value = "";
    await refresh();
  });
};
attempt(() => list());
