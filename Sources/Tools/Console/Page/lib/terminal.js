// The screen of a terminal: enough of ECMA-48 and xterm for shells, editors and tools such as top.

const named = [
  "#2b303b",
  "#d9534f",
  "#4f9e58",
  "#c08a2d",
  "#4a7bd0",
  "#a55fa5",
  "#3a9a9a",
  "#c8ccd4",
  "#6b7380",
  "#ff7b72",
  "#7ee08a",
  "#f2c05d",
  "#8ab4ff",
  "#d99ae0",
  "#6fd6d6",
  "#ffffff",
];
const linesMax = 2000;
const blank = Object.freeze({ text: " ", style: "" });

/** A colour of the 256 that xterm knows. */
function colorOf(number) {
  if (number < 16) return named[number];
  if (number >= 232) return `rgb(${[0, 0, 0].map(() => 8 + (number - 232) * 10)})`;
  const level = (place) => { const step = Math.floor((number - 16) / place) % 6; return step ? 55 + step * 40 : 0; };
  return `rgb(${level(36)},${level(6)},${level(1)})`;
}

export class Screen {
  constructor(columns, rows) {
    this.past = [];
    Object.assign(
      this,
      {
        columns,
        rows,
        x: 0,
        y: 0,
        style: {},
        top: 0,
        bottom: rows - 1,
        pending: "",
        saved: [0, 0],
        isCursorShown: true,
      },
    );
    this.lines = Array.from({ length: rows }, () => this.#line());
  }

  #line() {
    return Array(this.columns).fill(blank);
  }

  resize(columns, rows) {
    while (this.lines.length > rows && this.y > 0 && this.y >= rows) {
      this.past.push(this.lines.shift());
      this.y -= 1;
    }
    this.columns = columns;
    this.lines = this.lines.slice(0, rows).map((line) => [
      ...line.slice(0, columns),
      ...Array(Math.max(0, columns - line.length)).fill(blank)
    ]);
    while (this.lines.length < rows) this.lines.push(this.#line());
    Object.assign(
      this,
      { rows, top: 0, bottom: rows - 1, x: Math.min(this.x, columns - 1), y: Math.min(this.y, rows - 1) },
    );
  }

  /** Takes what a program prints. Sequences may arrive in pieces. */
  write(text) {
    let rest = this.pending + text;
    this.pending = "";
    while (rest) {
      const code = rest.charCodeAt(0);
      if (code === 27) {
        // eslint-disable-next-line no-control-regex
        const match = /^\x1b(?:\[([?>=!]?)([0-9;:]*)[ -/]*([@-~])|\]([^\x07\x1b]*)(?:\x07|\x1b\\)|([()*+]).|([^[\]()*+]))/.exec(rest);
        if (!match) {
          // The end may still come, but nothing waits for ever.
          if (rest.length < 4096) this.pending = rest;
          return;
        }
        rest = rest.slice(match[0].length);
        if (match[3]) this.#control(match[1], match[2].split(/[;:]/).map(Number), match[3]);
        else if (match[6]) this.#escape(match[6]);
      } else {
        const character = String.fromCodePoint(rest.codePointAt(0));
        this.#print(character, code);
        rest = rest.slice(character.length);
      }
    }
  }

  #print(character, code) {
    if (code === 13) this.x = 0;
    else if (code === 10 || code === 11 || code === 12) this.#feed();
    else if (code === 8) this.x = Math.max(0, this.x - 1);
    else if (code === 9) this.x = Math.min(this.columns - 1, (Math.floor(this.x / 8) + 1) * 8);
    else if (code >= 32) {
      if (this.x >= this.columns) {
        this.x = 0;
        this.#feed();
      }
      this.lines[this.y][this.x] = { text: character, style: this.style };
      this.x += 1;
    }
  }

  #feed() {
    if (this.y === this.bottom) this.#scroll(1);
    else this.y = Math.min(this.rows - 1, this.y + 1);
  }

  #scroll(count) {
    for (let step = 0; step < Math.abs(count); step += 1) {
      if (count > 0) {
        const [line] = this.lines.splice(this.top, 1);
        if (this.top === 0) this.past.push(line);
        this.lines.splice(this.bottom, 0, this.#line());
      } else {
        this.lines.splice(this.bottom, 1);
        this.lines.splice(this.top, 0, this.#line());
      }
    }
    if (this.past.length > linesMax) this.past.splice(0, this.past.length - linesMax);
  }

  #escape(character) {
    if (character === "M") this.y === this.top ? this.#scroll(-1) : this.y -= 1;
    else if (character === "7") this.saved = [this.x, this.y];
    else if (character === "8") [this.x, this.y] = this.saved;
    else if (character === "D") this.#feed();
    else if (character === "c") Object.assign(this, new Screen(this.columns, this.rows));
  }

  #control(prefix, numbers, final) {
    const [first] = numbers;
    const count = Math.max(1, first || 0);
    const line = this.lines[this.y];
    const clear = (from, to) => { for (let x = from; x < to; x += 1) line[x] = blank; };
    const clearLines = (from, to) => { for (let y = from; y < to; y += 1) this.lines[y] = this.#line(); };
    const goTo = (x, y) => { [this.x, this.y] = [
      Math.max(0, Math.min(this.columns - 1, x)),
      Math.max(0, Math.min(this.rows - 1, y)),
    ]; };
    if (prefix === "?") {
      if (first === 25) this.isCursorShown = final === "h";
      // The other screen of editors: it begins empty, and the old one comes back.
      if (first === 1049 || first === 47) this.#swap(final === "h");
      return;
    }
    if (prefix) return;
    switch (final) {
      case "A": return goTo(this.x, this.y - count);
      case "B": case "e": return goTo(this.x, this.y + count);
      case "C": case "a": return goTo(this.x + count, this.y);
      case "D": return goTo(this.x - count, this.y);
      case "E": return goTo(0, this.y + count);
      case "F": return goTo(0, this.y - count);
      case "G": case "`": return goTo(count - 1, this.y);
      case "d": return goTo(this.x, count - 1);
      case "H": case "f": return goTo(Math.max(1, numbers[1] || 0) - 1, count - 1);
      case "J":
        if (!first) { clear(this.x, this.columns); clearLines(this.y + 1, this.rows); }
        else if (first === 1) { clear(0, this.x + 1); clearLines(0, this.y); }
        else clearLines(0, this.rows);
        return undefined;
      case "K": return first === 1 ? clear(0, this.x + 1) : clear(first === 2 ? 0 : this.x, this.columns);
      case "P": line.splice(this.x, count); while (line.length < this.columns) line.push(blank); return undefined;
      case "@": line.splice(this.x, 0, ...Array(count).fill(blank)); line.length = this.columns; return undefined;
      case "X": return clear(this.x, Math.min(this.columns, this.x + count));
      case "L": case "M": return this.#lines(final === "L" ? -count : count);
      case "S": return this.#scroll(count);
      case "T": return this.#scroll(-count);
      case "r": [this.top, this.bottom] = [
        count - 1,
        Math.min(this.rows, numbers[1] || this.rows) - 1,
      ]; return goTo(0, 0);
      case "s": this.saved = [this.x, this.y]; return undefined;
      case "u": [this.x, this.y] = this.saved; return undefined;
      case "m": return this.#paint(numbers);
      default: return undefined;
    }
  }

  /** Inserts or removes lines at the cursor. */
  #lines(count) {
    const { top } = this;
    this.top = this.y;
    const past = this.past.length;
    this.#scroll(count);
    if (this.y === 0) this.past.length = Math.min(past, this.past.length);
    this.top = top;
  }

  #swap(isOther) {
    if (isOther && !this.main) {
      this.main = { lines: this.lines, x: this.x, y: this.y };
      this.lines = Array.from({ length: this.rows }, () => this.#line());
    } else if (!isOther && this.main) {
      const { main, columns, rows } = this;
      Object.assign(this, main, { main: null });
      this.resize(columns, rows);
    }
  }

  #paint(numbers) {
    const style = { ...this.style };
    for (let place = 0; place < numbers.length; place += 1) {
      const number = numbers[place];
      const side = { 3: "color", 4: "background", 9: "color", 10: "background" }[Math.floor(number / 10)];
      if (!number) for (const name of Object.keys(style)) delete style[name];
      else if (number === 1) style.bold = true;
      else if (number === 4) style.underline = true;
      else if (number === 7) style.inverse = true;
      else if (number === 22) delete style.bold;
      else if (number === 24) delete style.underline;
      else if (number === 27) delete style.inverse;
      else if (side && number % 10 === 8 && number < 50) {
        if (numbers[place + 1] === 5) { style[side] = colorOf(numbers[place + 2]); place += 2; }
        else if (numbers[place + 1] === 2) { style[side] = `rgb(${numbers.slice(place + 2, place + 5)})`; place += 4; }
      } else if (side && number % 10 === 9 && number < 50) delete style[side];
      else if (side) style[side] = named[(number % 10) + (number >= 90 ? 8 : 0)];
    }
    this.style = style;
  }

  /** The lines as runs of equal style: [[{text, style, isCursor}]]. */
  runs() {
    return [...this.past, ...this.lines].map((line, index) => {
      const runs = [];
      line.forEach(({ text, style }, x) => {
        const isCursor = this.isCursorShown
          && index === this.past.length + this.y
          && x === Math.min(this.x, this.columns - 1);
        const last = runs.at(-1);
        if (last && last.style === style && !last.isCursor && !isCursor) last.text += text;
        else runs.push({ text, style, isCursor });
      });
      return runs;
    });
  }
}

const keys = {
  Enter: "\r",
  Backspace: "\x7f",
  Tab: "\t",
  Escape: "\x1b",
  ArrowUp: "\x1b[A",
  ArrowDown: "\x1b[B",
  ArrowRight: "\x1b[C",
  ArrowLeft: "\x1b[D",
  Home: "\x1b[H", End: "\x1b[F", Delete: "\x1b[3~", PageUp: "\x1b[5~", PageDown: "\x1b[6~", Insert: "\x1b[2~",
};

/** What a key sends to a program; null if it is the browser's. */
export function textOfKey({ key, ctrlKey, altKey, metaKey, shiftKey }) {
  if (metaKey || (ctrlKey && shiftKey)) return null;
  if (ctrlKey && /^[a-z@[\]\\^_]$/i.test(key)) return String.fromCharCode(key.toUpperCase().charCodeAt(0) & 31);
  const text = keys[key] ?? ([...key].length === 1 ? key : null);
  return text && altKey ? `\x1b${text}` : text;
}
