// What the user may do, according to SelfSubjectAccessReviews. The page offers only those actions.
import { create } from "../lib/api.js";

/** @typedef {{group?: string, resource: string, subresource?: string, namespace?: string, name?: string}} Target */
/** @typedef {{askedAt: number, answer: Promise<boolean>, isAllowed: boolean}} Review */

const path = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews";
const reviewMillisecondsMax = 60_000;

export class Rights {
  /** @type {Map<string, Review>} */
  #reviews = new Map();

  /** @param {boolean} isReadOnly whether the console rejects changes
   * @param {() => void} changed called when `may` has a new result */
  constructor(isReadOnly, changed) {
    this.isReadOnly = isReadOnly;
    this.changed = changed;
  }

  /** Returns the latest result, which is false until the server has responded.
   *
   * @param {string} verb
   * @param {Target} target */
  may(verb, target) {
    return this.#review(verb, target)?.isAllowed ?? false;
  }

  /** @param {string} verb
   * @param {Target} target */
  async ask(verb, target) {
    return this.#review(verb, target)?.answer ?? false;
  }

  /** @param {string} verb
   * @param {Target} target */
  #review(verb, { group, resource, subresource, namespace, name }) {
    if (this.isReadOnly && !["get", "list"].includes(verb)) return null;
    const resourceAttributes = { verb, group, resource, subresource, namespace, name };
    const key = JSON.stringify(resourceAttributes);
    const old = this.#reviews.get(key);
    if (old && Date.now() - old.askedAt < reviewMillisecondsMax) return old;
    const review = { askedAt: Date.now(), answer: isAllowed(resourceAttributes), isAllowed: old?.isAllowed ?? false };
    this.#reviews.set(key, review);
    review.answer.then((answer) => {
      if (answer === review.isAllowed) return;
      review.isAllowed = answer;
      this.changed();
    });
    return review;
  }
}

/** @param {Target & {verb: string}} resourceAttributes
 * @returns {Promise<boolean>} */
async function isAllowed(resourceAttributes) {
  const review = { apiVersion: "authorization.k8s.io/v1", kind: "SelfSubjectAccessReview", spec: { resourceAttributes } };
  try {
    return (await create(path, review)).status.allowed;
  } catch {
    // The action is offered, and shows the server's error if it fails.
    return true;
  }
}
