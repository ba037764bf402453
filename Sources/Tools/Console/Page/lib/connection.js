// Whether what the page shows is current. Everything that follows the cluster reports here.

const states = new Map();
const listeners = new Set();
const limits = new Map();

/** @param state "loading", "live", "lost" or "refused" */
export function report(id, state, error = null) {
  states.set(id, { state, error });
  for (const listener of listeners) listener();
}

export function forget(id) {
  states.delete(id);
  limits.delete(id);
  for (const listener of listeners) listener();
}

/** Only one namespace is shown, because the user may not see all of them. */
export function limitTo(id, namespace) {
  limits.set(id, namespace);
  for (const listener of listeners) listener();
}

export function onConnection(listener) {
  listeners.add(listener);
}

/** The worst state of all, with its error. A view shows itself what is forbidden. */
export function connection() {
  const all = [...states.values()];
  const of = (state) => all.find((entry) => entry.state === state);
  return {
    ...(of("lost") ?? of("loading") ?? { state: "live", error: null }),
    limit: [...limits.values()][0] ?? "",
  };
}
