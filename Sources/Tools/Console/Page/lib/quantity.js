// Kubernetes' quantities: 250m, 1.5, 64Mi, 2G.

const factors = {
  n: 1e-9, u: 1e-6, m: 1e-3, "": 1, k: 1e3, M: 1e6, G: 1e9, T: 1e12, P: 1e15, E: 1e18,
  Ki: 2 ** 10, Mi: 2 ** 20, Gi: 2 ** 30, Ti: 2 ** 40, Pi: 2 ** 50, Ei: 2 ** 60,
};
const known = new Map();
const knownMax = 10_000;

/** The number that a quantity means; 0 for what is none. */
export function quantity(text) {
  if (text === undefined || text === null) return 0;
  if (typeof text === "number") return text;
  let value = known.get(text);
  if (value === undefined) {
    const match = /^([+-]?[0-9.]+(?:[eE][+-]?[0-9]+)?)([a-zA-Z]{0,2})$/.exec(text);
    value = match ? Number(match[1]) * (factors[match[2]] ?? 0) : 0;
    if (known.size > knownMax) known.clear();
    known.set(text, value);
  }
  return value;
}
