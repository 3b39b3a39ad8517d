// Builds and updates elements. Data enters the document only as text nodes.

export const byId = (id) => document.getElementById(id);

export function element(name, content, properties = {}) {
  const created = Object.assign(document.createElement(name), properties);
  created.append(...[content].flat());
  return created;
}

export const span = (className, text) => element("span", text, { className });
export const row = (...cells) => element("tr", cells.map((cell) => element("td", cell)));
export const table = (header, rows) => element("table", [element("tr", header.map((name) => element("th", name))), ...rows]);
export const errorText = (text) => element("p", text, { className: "error", role: "alert" });
export const formatCount = (count) => count.toLocaleString("en");

// A child that has not changed stays in place, so that it keeps the focus, the selection and a click in progress.
export function setChildren(parent, children) {
  const wanted = [...element("div", children).childNodes];
  const present = [...parent.childNodes];
  wanted.forEach((child, index) => {
    if (index >= present.length) parent.append(child);
    else if (!present[index].isEqualNode(child)) present[index].replaceWith(child);
  });
  for (const child of present.slice(wanted.length)) child.remove();
}

export const setRows = (id, rows) => setChildren(byId(id).tBodies[0], rows);
