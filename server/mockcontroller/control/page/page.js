// The live page. It polls /activity, and fetches the state only when its revision changes.
// Data enters the document only as text nodes.

const DECOMMISSION_MARKER = "__decommissioned_controller";
const RECORD_TYPES = ["RegisterControllerRecord", "RegisterBrokerRecord", "FeatureLevelRecord"];
const POLL_MS = 500;
const MAX_FIELDS = 1000;

const byId = (id) => document.getElementById(id);
const token = new URLSearchParams(location.hash.slice(1)).get("token");
let levelNames = {};
// Aborting its controller discards the responses that are in flight when another cluster is selected.
let selected = null;

async function call(method, path, body, signal) {
  const headers = token ? { Authorization: `Bearer ${token}` } : {};
  if (body) headers["Content-Type"] = "application/json";
  const response = await fetch(path, { method, headers, signal, body: body && JSON.stringify(body) });
  const result = response.status === 204 ? null : await response.json();
  if (response.ok) return result;
  throw new Error(result.error);
}

const callCluster = (method, path, body) => call(method, `/clusters/${selected.id}${path}`, body, selected.controller.signal);

async function reportErrors(action, prefix = "") {
  byId("message").textContent = "";
  try {
    await action();
  } catch (error) {
    if (error.name !== "AbortError") byId("message").textContent = prefix + error.message;
  }
}

function element(name, content, properties = {}) {
  const created = Object.assign(document.createElement(name), properties);
  created.append(...[content].flat());
  return created;
}

const span = (className, text) => element("span", text, { className });
const row = (...cells) => element("tr", cells.map((cell) => element("td", cell)));
const table = (header, rows) => element("table", [element("tr", header.map((name) => element("th", name))), ...rows]);
const button = (text, method, path) => element("button", text, { value: path, onclick: () => reportErrors(() => callCluster(method, path)) });
const formatCount = (count) => count.toLocaleString("en");
const formatLevel = (level) => level in levelNames ? `${level} (${levelNames[level]})` : `${level}`;

// Unchanged content stays in place, so that it keeps the focus and the selection.
function setChildren(parent, children) {
  if (parent.innerHTML !== element("div", children).innerHTML) parent.replaceChildren(...children);
}

const setRows = (id, rows) => setChildren(byId(id).tBodies[0], rows);

const nodeButton = (id, text) => button(text, "POST", `/nodes/${id}/${text.toLowerCase()}`);

function renderRealBroker({ id, address, status }) {
  if (status === "running") return row(id, address, "broker", [nodeButton(id, "Kill"), " ", nodeButton(id, "Stop")]);
  if (status === "paused") return row(id, address, span("warning", "broker, paused"), [nodeButton(id, "Kill"), " ", nodeButton(id, "Resume")]);
  if (status === "down") return row(id, address, span("bad", "broker, down"), nodeButton(id, "Start"));
  return row(id, address, span("warning", `broker, ${status}`), nodeButton(id, "Kill"));
}

function renderNode({ id, roles, address, runs, paused }, state) {
  const action = (text) => nodeButton(id, text);
  if (!runs) return row(id, address, span("bad", "down"), action("Start"));
  if (paused) return row(id, address, span("warning", "paused"), action("Resume"));
  const kill = state.nodes.length > 1 ? action("Kill") : "";
  if (!roles.includes("controller")) return row(id, address, "broker", kill);
  if (id === state.active_id) return row(id, address, element("span", "leader", { title: `epoch ${state.epoch}` }), kill);
  return state.voters.includes(id) ? row(id, address, "follower", [kill, " ", action("Elect")]) : row(id, address, "observer", kill);
}

function renderController({ controllerId, features }, state) {
  const range = features.find(({ name }) => name === "metadata.version");
  const node = state.nodes.find(({ id, roles }) => id === controllerId && roles.includes("controller"));
  const status = features.some(({ name }) => name === DECOMMISSION_MARKER) ? "decommissioned"
    : node ? (node.runs ? "running" : "down")
      : state.voters.includes(controllerId) ? "external voter" : "not a voter";
  return row(controllerId, status, range ? `${formatLevel(range.minSupportedVersion)} to ${formatLevel(range.maxSupportedVersion)}` : "unknown");
}

function renderBroker({ brokerId, endPoints, rack, fenced, inControlledShutdown }) {
  const status = fenced ? span("bad", "fenced") : inControlledShutdown ? span("warning", "shutting down") : "unfenced";
  return row(brokerId, endPoints.map(({ name, host, port }) => element("div", `${name}://${host}:${port}`)), rack ?? "", status);
}

function renderTopic(topic) {
  const status = topic.offline ? span("bad", `${topic.offline} offline`)
    : topic.under_replicated ? span("warning", `${topic.under_replicated} under-replicated`) : "in sync";
  return row(topic.name, formatCount(topic.partitions), topic.replication_factor, status);
}

function renderFault({ id, hits, words }) {
  const parameters = Object.entries(words).map(([name, value]) => name === "api" ? value : `${name}=${JSON.stringify(value)}`);
  return row(parameters.join(" "), hits, button("Remove", "DELETE", `/faults/${id}`));
}

// A section of the upgrade report: a table, or a list of items with their details and commands.
function renderReportSection({ title, items, rows: [header, ...rows], numbered }) {
  const renderItem = ({ text, details, commands }) => element("li", [
    text,
    ...details.length ? [element("ul", details.map((detail) => element("li", detail)))] : [],
    ...commands.map((command) => element("pre", element("code", command))),
  ]);
  const content = header ? table(header, rows.map((cells) => row(...cells))) : element(numbered ? "ol" : "ul", items.map(renderItem));
  return [element("h3", title), content];
}

function renderOutcome({ errors, duration_ms }) {
  if (!errors) return span("outcome warning", duration_ms === null ? "pending" : "no response");
  const codes = Object.entries(errors).map(([name, code]) => `${name} (${code})`);
  return codes.length ? span("outcome bad", codes.join(", ")) : span("outcome good", "NONE (0)");
}

const timeFormat = new Intl.DateTimeFormat("en-GB", { hour: "2-digit", minute: "2-digit", second: "2-digit", fractionalSecondDigits: 3 });

const renderSummary = (request) => [
  span("muted", timeFormat.format(request.time * 1000)),
  span("api", `${request.api} v${request.version}`),
  span("duration", request.duration_ms === null ? "" : `${request.duration_ms.toFixed(1)} ms`),
  renderOutcome(request),
  span("muted", `${(request.client_id ?? "").slice(0, 200)} → ${request.node}`),
].flatMap((column) => [column, " "]);

// A list item that loads the request's fields when it is opened.
function createRequestItem(offset, id) {
  const details = element("details", element("summary", []));
  details.addEventListener("toggle", () => reportErrors(async () => {
    const fields = (await callCluster("GET", `/requests/${offset}`)).rows.filter((field) => field.length);
    details.append(table(["offset", "bytes", "field", "value"], fields.slice(0, MAX_FIELDS).map((field) => row(
      field.offset, span("bytes", field.raw), field.path || field.name, `${JSON.stringify(field.value)} ${field.note}`,
    ))));
    if (fields.length > MAX_FIELDS) details.append(`${formatCount(fields.length - MAX_FIELDS)} more fields are not shown.`);
  }), { once: true });
  return element("li", details, { id });
}

function showRequests({ requests, evicted_requests: evicted }) {
  const list = byId("requests");
  // Offsets restart when the history is cleared, so the time is part of the key.
  const current = new Map(requests.map((request) => [`request-${request.offset}-${request.time}`, request]));
  for (const item of [...list.children]) if (!current.has(item.id) && !item.firstChild.open) item.remove();
  for (const [id, request] of current) {
    if (!byId(id)) list.prepend(createRequestItem(request.offset, id));
    setChildren(byId(id).querySelector("summary"), renderSummary(request));
  }
  const total = (requests.at(-1)?.offset ?? -1) + 1;
  byId("history").textContent = (total > requests.length ? `newest ${requests.length} of ${formatCount(total)}` : total || "none yet")
    + (evicted ? `; ${formatCount(evicted)} evicted (--max-request-history)` : "");
}

async function refreshTopics() {
  const filter = byId("topic-filter").value;
  const { matching, topics } = await callCluster("GET", `/topics?contains=${encodeURIComponent(filter.trim())}`);
  if (filter !== byId("topic-filter").value) return;
  setRows("topics", topics.map(renderTopic));
  byId("topic-count").textContent = matching > topics.length ? `first ${topics.length} of ${formatCount(matching)}` : matching || "none";
}

async function refreshState() {
  const state = await callCluster("GET", `/state?types=${RECORD_TYPES}`);
  const [controllers, brokers, features] = RECORD_TYPES.map((type) => state.metadata[type] ?? []);
  setRows("nodes", [...state.nodes.map((node) => renderNode(node, state)), ...state.real_brokers.map(renderRealBroker)]);
  setRows("registrations", controllers.map((controller) => renderController(controller, state)));
  setRows("brokers", brokers.map(renderBroker));
  byId("broker-count").textContent = brokers.length || "none";
  setRows("features", features.map(({ name, featureLevel }) => row(name, name === "metadata.version" ? formatLevel(featureLevel) : featureLevel)));
}

async function refreshUpgrade() {
  const upgrade = await callCluster("GET", "/upgrade");
  Object.assign(byId("verdict"), { textContent: upgrade.headline, className: upgrade.blocked ? "bad" : "good" });
  setChildren(byId("upgrade"), upgrade.sections.flatMap(renderReportSection));
}

async function poll(signal) {
  const views = [refreshState, refreshTopics, refreshUpgrade].map((refresh) => ({ refresh, revision: null, notBefore: 0 }));
  while (!signal.aborted) {
    const activity = await callCluster("GET", "/activity");
    showRequests(activity);
    setRows("faults", (await callCluster("GET", "/faults")).map(renderFault));
    document.querySelector("main").hidden = false;
    for (const view of views) {
      const start = performance.now();
      if (view.revision === activity.revision || start < view.notBefore) continue;
      await view.refresh();
      // On a large, busy cluster, a view takes at most a tenth of the mock's time.
      Object.assign(view, { revision: activity.revision, notBefore: start + 10 * (performance.now() - start) });
    }
    do await new Promise((resolve) => setTimeout(resolve, POLL_MS)); while (document.hidden);
  }
}

async function selectCluster(id) {
  const clusters = await call("GET", "/clusters");
  byId("clusters").replaceChildren(...clusters.map((cluster) => element("option", `${cluster.id}: ${cluster.cluster_id}`, { value: cluster.id })));
  const cluster = clusters.find((candidate) => candidate.id === id) ?? clusters.at(-1);
  if (!cluster) throw new Error("There is no cluster yet.");
  selected?.controller.abort();
  selected = { id: cluster.id, controller: new AbortController() };
  byId("clusters").value = cluster.id;
  byId("requests").replaceChildren();
  setChildren(byId("addresses"), ["controller", "server"].filter((kind) => cluster[`bootstrap_${kind}`])
    .map((kind) => element("div", `--bootstrap-${kind} ${cluster[`bootstrap_${kind}`]}`)));
  reportErrors(() => poll(selected.controller.signal), "Updates stopped; reload the page: ");
}

byId("clusters").onchange = (event) => reportErrors(() => selectCluster(Number(event.target.value)));
byId("create").onclick = () => reportErrors(async () => selectCluster((await call("POST", "/clusters", {})).id));
byId("topic-filter").oninput = () => reportErrors(refreshTopics);
byId("fault").onsubmit = (event) => {
  event.preventDefault();
  reportErrors(async () => {
    await callCluster("POST", "/faults", { api: byId("parameters").value });
    byId("parameters").value = "";
  });
};
reportErrors(async () => {
  levelNames = await call("GET", "/metadata-versions");
  await selectCluster();
});
