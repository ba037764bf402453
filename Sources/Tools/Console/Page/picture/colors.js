// The colours of pods. Ten hues that differ in lightness too, then paler ones; red is kept for problems.

const hues = {
  light: ["#4a7bd0", "#e39a3b", "#3c9f8f", "#b866a8", "#7c6bd0", "#96a53a", "#4fa9d8", "#b58352", "#5f9e5a", "#8592a6"],
  dark: ["#5d8ee6", "#d98f33", "#3fae9c", "#c573b5", "#8f80e0", "#9fae45", "#52acd9", "#bd8d5d", "#69ad64", "#7b889c"],
};
const ink = {
  light: {
    box: "#ffffff",
    edge: "#d5d8de",
    text: "#1f2328",
    muted: "#626a76",
    gap: "#ffffff",
    problem: "#c62f2f",
    accent: "#2058c7",
    good: "#1d7a4a",
    freed: "#1d7a4a1c",
    veil: "#ffffff90",
    stripe: "#9aa1ad",
  },
  dark: {
    box: "#1d2127",
    edge: "#3a404a",
    text: "#e6e9ee",
    muted: "#9ba4b2",
    gap: "#1d2127",
    problem: "#ff6f66",
    accent: "#8ab4ff",
    good: "#6fd09c",
    freed: "#6fd09c1c",
    veil: "#14171c88",
    stripe: "#6b7380",
  },
};

const darkness = matchMedia("(prefers-color-scheme: dark)");

export const isDark = () => darkness.matches;
export const colors = () => ink[isDark() ? "dark" : "light"];

export function onColors(listener) {
  darkness.addEventListener("change", listener);
  return () => darkness.removeEventListener("change", listener);
}

/** Gives names a colour each, the same for as long as the page is open. The first names get the clearest ones. */
export class Palette {
  constructor() {
    this.places = new Map();
  }

  learn(names) {
    for (const name of names) if (!this.places.has(name)) this.places.set(name, this.places.size);
  }

  of(name) {
    if (!this.places.has(name)) this.places.set(name, this.places.size);
    const all = hues[isDark() ? "dark" : "light"];
    const place = this.places.get(name);
    // Steps of the golden ratio keep any number of hues apart. The range leaves out red.
    return all[place] ?? `oklch(${place % 2 ? 0.86 : 0.78} 0.1 ${Math.round(55 + 290 * ((place * 0.618034) % 1))})`;
  }
}
