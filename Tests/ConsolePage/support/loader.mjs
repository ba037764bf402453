// Module hooks that load the page's .js files as ES modules. Node.js otherwise needs a package.json next to them, and
// every file in the page's directory is embedded in the binary.

const page = new URL("../../../Sources/Tools/Console/Page/", import.meta.url).href;

/** An import inherits the query of the importing module, so each query has its own instance of every module. */
export async function resolve(specifier, context, next) {
  const resolved = await next(specifier, context);
  if (!resolved.url.startsWith(page)) return resolved;
  const url = new URL(resolved.url);
  url.search ||= new URL(context.parentURL).search;
  return { url: url.href, format: "module" };
}
