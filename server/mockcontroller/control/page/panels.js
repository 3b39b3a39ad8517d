// Renders the quorum and the rows of the tables. The state of a node always comes from `status`, the result of /status.

import { element, formatCount, row, span, table } from "./elements.js";

const TONES = { "down": "bad", "absent": "bad", "starting": "warning", "stopping": "warning", "paused": "warning", "unknown": "warning" };
const MAX_LISTED_IDS = 5;

const renderState = (state) => span(TONES[state] ?? "", state);
const canCommit = ({ leader_id, lacks_majority }) => leader_id >= 0 && !lacks_majority;
const findById = (items, id) => items.find((item) => item.id === id);
const joinWithCommas = (parts) => parts.filter(Boolean).flatMap((part) => [", ", part]).slice(1);

function formatIds(items) {
  const listed = items.slice(0, MAX_LISTED_IDS).map(({ id }) => id).join(", ");
  return items.length > MAX_LISTED_IDS ? `${listed} and ${items.length - MAX_LISTED_IDS} more` : listed;
}

function renderLeader({ leader_id, epoch, lacks_majority }) {
  if (leader_id < 0) return span("bad", "No leader");
  return lacks_majority ? span("bad", `Leader ${leader_id} cannot commit`) : span("good", `Leader ${leader_id}, epoch ${epoch}`);
}

function renderVoters({ controllers, lacks_majority }) {
  const voters = controllers.filter(({ is_voter }) => is_voter);
  const respondingCount = voters.filter(({ votes }) => votes).length;
  const remarks = ["simulated", "unknown"].map((state) => {
    const count = voters.filter(({ status }) => status === state).length;
    return count ? ` (${count} ${state})` : "";
  });
  const tone = lacks_majority ? "bad" : respondingCount < voters.length ? "warning" : "good";
  return span(tone, `Voters that respond: ${respondingCount} of ${voters.length}${remarks.join("")}`);
}

export function renderQuorum(status) {
  const stale = status.controllers.filter(({ is_stale }) => is_stale);
  const parts = [
    renderLeader(status),
    renderVoters(status),
    span(stale.length ? "warning" : "good", `Stale registrations: ${formatIds(stale) || "none"}`),
  ];
  if (!canCommit(status)) parts.push(span("muted", "The metadata below is the last committed one."));
  return parts;
}

// A voter that does not run is neither the leader nor a follower, and without a leader there are no followers.
function describeQuorumRole(node, status) {
  if (!node.roles.includes("controller")) return "";
  if (node.id === status.leader_id) return element("strong", "leader");
  const controller = findById(status.controllers, node.id);
  if (controller.has_new_disk) return span("warning", "observer with a new disk");
  if (!controller.is_voter) return "observer";
  return node.status === "running" && status.leader_id >= 0 ? "follower" : "voter";
}

export function renderNode(node, status, controls) {
  const roles = node.roles.join(", ") + (node.is_real ? " (real)" : "");
  return row(node.id, roles, joinWithCommas([renderState(node.status), describeQuorumRole(node, status)]), node.address, controls);
}

function renderControllerState(controller) {
  if (controller.is_stale) return [span("badge warning", "stale"), ", ", controller.status];
  const membership = controller.has_new_disk ? "new disk" : controller.is_voter ? "voter" : "not a voter";
  return controller.is_decommissioned
    ? `decommissioned, ${controller.status}, ${membership}`
    : [renderState(controller.status), `, ${membership}`];
}

export function renderController({ controllerId, features }, status, formatLevel) {
  const range = features.find(({ name }) => name === "metadata.version");
  const levels = range ? `${formatLevel(range.minSupportedVersion)} to ${formatLevel(range.maxSupportedVersion)}` : "unknown";
  const controller = findById(status.controllers, controllerId);
  // The registration may have been removed since the metadata was read.
  return controller ? [row(controllerId, renderControllerState(controller), levels)] : [];
}

export function renderBroker({ brokerId, endPoints, rack, fenced, inControlledShutdown }, status) {
  const node = findById(status.nodes, brokerId);
  const process = node?.roles.includes("broker") ? renderState(node.status) : "";
  const registration = fenced ? span("bad", "fenced") : inControlledShutdown ? span("warning", "shutting down") : "unfenced";
  const addresses = endPoints.map(({ name, host, port }) => element("div", `${name}://${host}:${port}`));
  return row(brokerId, addresses, rack ?? "", joinWithCommas([process, registration]));
}

export function renderFeature({ name, featureLevel }, formatLevel) {
  return row(name, name === "metadata.version" ? formatLevel(featureLevel) : featureLevel);
}

export function renderTopic(topic, status) {
  const problems = joinWithCommas([
    topic.offline && span("bad", `${topic.offline} offline`),
    topic.silent_isr && span("warning", `${topic.silent_isr} with a replica that does not respond`),
    topic.under_replicated && span("warning", `${topic.under_replicated} under-replicated`),
  ]);
  const inSync = canCommit(status) ? "in sync" : span("muted", "last known: in sync");
  return row(topic.name, formatCount(topic.partitions), topic.replication_factor, problems.length ? problems : inSync);
}

export function renderFault({ text, hits, warning, failure }, controls) {
  const problems = [
    warning && element("div", `Warning: ${warning}`, { className: "warning" }),
    failure && element("div", `Failed: ${failure}`, { className: "bad" }),
  ];
  return row([element("code", text), ...problems.filter(Boolean)], hits, controls);
}

// A section of the upgrade report: a table, or a list of items with their details and commands.
export function renderReportSection({ title, items, rows: [header, ...rows], numbered }) {
  const renderItem = ({ text, details, commands }) => element("li", [
    text,
    ...details.length ? [element("ul", details.map((detail) => element("li", detail)))] : [],
    ...commands.map((command) => element("pre", element("code", command))),
  ]);
  const content = header ? table(header, rows.map((cells) => row(...cells))) : element(numbered ? "ol" : "ul", items.map(renderItem));
  return [element("h3", title), content];
}
