// The key of the console, from the address that `martlet console` printed. Kept for this address and port, so that other
// tabs and reloads have it, and removed from what the browser shows and remembers.

const name = "martlet-key";

const address = new URL(location.href);
if (address.searchParams.has("key")) {
  localStorage.setItem(name, address.searchParams.get("key"));
  address.searchParams.delete("key");
  history.replaceState(null, "", address);
}

export const key = localStorage.getItem(name) ?? "";
