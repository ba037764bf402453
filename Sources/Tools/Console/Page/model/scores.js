// How the scores of nodes differ.

/** @typedef {{name: string, score: number, scores?: Record<string, number>}} ScoredNode */

export const nodesShown = 5;

/** The best nodes. The pod's own node is always one of them, and comes first among equals.
 *
 * @param {ScoredNode[]} feasible best first
 * @param {string | undefined} own */
export function bestNodes(feasible, own) {
  const ranked = [...feasible].sort((a, b) => b.score - a.score || Number(b.name === own) - Number(a.name === own));
  const place = ranked.findIndex(({ name }) => name === own);
  return place < nodesShown ? ranked.slice(0, nodesShown) : [...ranked.slice(0, nodesShown - 1), ranked[place]];
}

/** The parts of the score that differ between nodes, each with its lowest value. Equal parts decide nothing.
 *
 * @param {ScoredNode[]} nodes
 * @returns {Map<string, number>} */
export function decidingParts(nodes) {
  const floors = new Map();
  for (const part of [...new Set(nodes.flatMap(({ scores }) => Object.keys(scores ?? {})))].sort()) {
    const values = nodes.map(({ scores }) => scores?.[part] ?? 0);
    if (values.some((value) => value !== values[0])) floors.set(part, values.reduce((a, b) => Math.min(a, b)));
  }
  return floors;
}
