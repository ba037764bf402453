// Questions about YAML texts that need no parser: the server reads and writes them.

/** Leaves out metadata.managedFields, which only programs read. The server keeps them. */
export function withoutManagedFields(text) {
  const lines = text.split("\n");
  const start = lines.indexOf("  managedFields:");
  if (start < 0) return text;
  let end = start + 1;
  while (end < lines.length && /^ {2}(-| )/.test(lines[end])) end += 1;
  return [...lines.slice(0, start), ...lines.slice(end)].join("\n");
}

/** Splits a line into {kind, text} for colors. The kinds are "name", "literal", "comment" and "". */
export function tokensOf(line) {
  const [, indent, name = "", rest] = /^([\s-]*)((?:"[^"]*"|'[^']*'|[^\s#"'][^\s]*?):(?=\s|$))?(.*)$/s.exec(line);
  const start = /^\s*["']/.test(rest) ? -1 : rest.search(/(^|\s)#/);
  const value = start < 0 ? rest : rest.slice(0, start);
  return [
    { kind: "", text: indent },
    { kind: "name", text: name },
    { kind: /^\s*(-?[\d.]+|true|false|null)\s*$/.test(value) ? "literal" : "", text: value },
    { kind: "comment", text: rest.slice(value.length) },
  ].filter(({ text }) => text);
}

/** The columns of a line's first dash and of its content, and the name in it if a nested value follows. */
function shape(line) {
  const [, indent, dashes] = /^( *)((?:- +)*)/.exec(line);
  const content = indent.length + dashes.length;
  return { dash: dashes ? indent.length : -1, content, name: /^([^\s:#]+):\s*$/.exec(line.slice(content))?.[1] };
}

/** Where a position is: the names of the fields around it, and the beginning of a name that stands before it.
 *
 * @returns {path: ["spec", "containers"], word: "ima"}; null in a value */
export function placeAt(text, position) {
  const lines = text.slice(0, position).split("\n");
  const line = lines.pop();
  const word = /^[\s-]*([A-Za-z0-9]*)$/.exec(line)?.[1];
  if (word === undefined) return null;
  const own = shape(line);
  // What begins before this column is around the position. A list may stand as deep as its name.
  let limit = own.dash >= 0 ? own.dash + 1 : own.content;
  const path = [];
  for (const above of lines.reverse()) {
    if (limit === 0) break;
    if (!above.trim() || above.trimStart().startsWith("#")) continue;
    const { dash, content, name } = shape(above);
    if (name && content < limit) {
      path.unshift(name);
      limit = dash >= 0 ? dash + 1 : content;
    } else if (dash >= 0 && dash < limit && content <= limit) {
      limit = dash + 1;
    }
  }
  return { path, word };
}
