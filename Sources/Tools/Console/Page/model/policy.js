// Writes the SchedulingPolicy, and keeps what was there before.
import { ApiError, create, merge } from "../lib/api.js";

const collection = "/apis/scheduling.martlet.dev/v1/schedulingpolicies";
const memory = "martlet-former-policy";

const choice = ({ strategy = "", config = null } = {}) => ({ strategy, config });
const same = (a, b) => JSON.stringify(choice(a)) === JSON.stringify(choice(b));
const isMap = (value) => typeof value === "object" && value !== null && !Array.isArray(value);

/** A merge patch that makes an object equal to another one, and does not only add to it. */
function replacing(old, next) {
  if (!isMap(old) || !isMap(next)) return next ?? null;
  return Object.fromEntries(Object.keys({ ...old, ...next }).map((name) => [name, replacing(old[name], next[name])]));
}

/** @param rebalance fields of spec.rebalance to set; undefined leaves it as it is */
async function write(policy, spec, rebalance) {
  const patch = { spec: { strategy: spec.strategy || null, config: replacing(policy?.spec?.config, spec.config), rebalance } };
  // A strategy is not compared with itself.
  if (policy?.spec?.shadow === spec.strategy) Object.assign(patch.spec, { shadow: null, shadowConfig: null, promoteAfter: null });
  try {
    return await merge(`${collection}/default`, patch);
  } catch (error) {
    if (!(error instanceof ApiError) || error.code !== 404) throw error;
    const { strategy, config } = spec;
    return create(
      collection,
      {
        apiVersion: "scheduling.martlet.dev/v1",
        kind: "SchedulingPolicy",
        metadata: { name: "default" },
        spec: { strategy, config, rebalance },
      },
    );
  }
}

/** Chooses a strategy, and remembers the former one for `undo`. */
export async function choose(policy, spec) {
  const written = await write(policy, spec);
  localStorage.setItem(memory, JSON.stringify({ former: choice(policy?.spec), chosen: choice(written.spec) }));
}

/** Chooses a strategy and starts rebalancing, in one write.
 *
 * @param moves the only moves to run; undefined for continuous rebalancing */
export function startRebalancing(policy, spec, { maxEvictionsPerHour, options, windows }, moves) {
  return write(policy, spec, {
    mode: "Apply",
    maxEvictionsPerHour,
    options: replacing(policy?.spec?.rebalance?.options, options),
    windows: windows ?? null,
    plan: moves ? { moves } : null,
  });
}

export const stopRebalancing = () => merge(`${collection}/default`, { spec: { rebalance: { mode: "Off", plan: null } } });

/** The strategy before the last choice; null if there was none, or somebody has changed the policy since. */
export function former(policy) {
  const { former: spec, chosen } = JSON.parse(localStorage.getItem(memory) ?? "{}");
  return spec && same(policy?.spec, chosen) ? spec : null;
}

/** Writes the former strategy. */
export async function undo(policy) {
  const spec = former(policy);
  if (!spec) throw new ApiError(0, "Someone else has changed the policy since, so nothing was undone.");
  await write(policy, spec);
  localStorage.removeItem(memory);
}

/** Compares a strategy in the background, without effect; null ends that. */
export function shadow(policy, spec) {
  const shadowConfig = replacing(policy?.spec?.shadowConfig, spec?.config);
  return merge(`${collection}/default`, { spec: { shadow: spec?.strategy ?? null, shadowConfig, promoteAfter: null } });
}
