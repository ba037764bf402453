// Addresses inside of the page: #/view/part?parameter=value. They can be shared, and survive a reload.

export function route() {
  const [path, query = ""] = location.hash.replace(/^#\/?/, "").split("?");
  return {
    parts: path.split("/").filter(Boolean).map(decodeURIComponent),
    parameters: Object.fromEntries(new URLSearchParams(query)),
  };
}

/** The address of parts, with those parameters that have a value. */
export function link(parts, parameters = {}) {
  const query = new URLSearchParams(Object.entries(parameters).filter(([, value]) => value)).toString();
  return `#/${parts.map(encodeURIComponent).join("/")}${query && `?${query}`}`;
}

export function go(parts, parameters) {
  location.hash = link(parts, parameters);
}

/** Changes parameters of the current address without a new entry in the history. */
export function setParameters(changes) {
  const { parts, parameters } = route();
  history.replaceState(null, "", link(parts, { ...parameters, ...changes }));
  dispatchEvent(new HashChangeEvent("hashchange"));
}
