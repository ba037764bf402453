import Synchronization
import Wire

/// When writes follow recipes.
public enum RecipeUse: String, Sendable {
    case never
    /// From the second similar write on.
    case repeated
    /// From the first write on, which then costs more. For comparisons with the general path.
    case always
}

/// The recipes of the current configuration, and the decision when one is worth learning.
final class RecipeBook: Sendable {
    enum Advice {
        case follow(Recipe)
        case learn
        case takeGeneralPath
    }

    private struct State {
        var generation: UInt64 = 0
        var recipes: [UInt64: Recipe] = [:]
        var byteCount: Int = 0
        /// How often recent keys have occurred. A key replaces another one with the same index.
        var sightings: [(fingerprint: UInt64, count: Int)] = Array(repeating: (0, 0), count: 2048)
        /// Each write earns one, and each attempt to learn costs ``learningCost``.
        var credit: Int = RecipeBook.creditMax
        var followed: Int = 0
        var traffic: [ObjectIdentifier: Traffic] = [:]
    }

    /// Where the latest writes of one ``RecipeKind`` went.
    private struct Traffic {
        private static let namespacesMax: Int = 8
        private static let hitsMax: Int = 1024
        /// The misses in a row after which a namespace's recipes count as unused.
        private static let missesMax: Int = 8

        private var namespaces: [String] = []
        /// One bit for each of the last 32 writes: whether its namespace was new.
        private var changes: UInt32 = 0
        private var count: UInt64 = 0
        /// The namespaces whose writes use recipes, with the number of writes since the last one that did.
        private var hits: [String: Int] = [:]

        /// Returns whether to scan a write.
        mutating func add(_ namespace: String) -> Bool {
            changes <<= 1
            count &+= 1
            if !namespaces.contains(namespace) {
                changes |= 1
                namespaces = [namespace] + namespaces.prefix(Self.namespacesMax - 1)
            }
            if changes.nonzeroBitCount <= Self.namespacesMax { return true }
            // One in 32, without a period that a stream could share.
            guard let misses = hits[namespace] else { return (count &* 0x9e37_79b9_7f4a_7c15) >> 59 == 0 }
            hits[namespace] = misses < Self.missesMax ? misses + 1 : nil
            return true
        }

        mutating func hit(in namespace: String) {
            if hits.count > Self.hitsMax { hits = [:] }
            hits[namespace] = 0
        }
    }

    private static let bytesMax: Int = 4 * 1024 * 1024
    /// Learning takes the general path twice, so that it adds a quarter at most if no recipe is ever used again.
    private static let learningCost: Int = 8
    private static let creditMax: Int = 64 * learningCost

    private let state: Mutex<State> = Mutex(State())

    /// Each namespace has its own recipes, so writes that are scattered over many seldom repay scanning and learning.
    /// Only a sample of those is scanned, and all writes in namespaces whose recipes are being used.
    func isWorthScanning(_ kind: RecipeKind, in namespace: String) -> Bool {
        state.withLock { $0.traffic[ObjectIdentifier(kind), default: Traffic()].add(namespace) }
    }

    func advice(for write: ScannedWrite, _ use: RecipeUse) -> Advice {
        let fingerprint: UInt64 = write.key.fingerprint
        return state.withLock { state in
            state.credit = min(state.credit + 1, Self.creditMax)
            if let recipe = state.recipes[fingerprint], recipe.key.hasSameBytes(as: write.key) {
                return .follow(recipe)
            }
            let index: Int = Int(fingerprint % UInt64(state.sightings.count))
            let count: Int = state.sightings[index].fingerprint == fingerprint ? state.sightings[index].count + 1 : 1
            state.sightings[index] = (fingerprint, count)
            guard use != .always else { return .learn }
            // A write without a recipe is tried at the 2nd, 8th, 32nd time, and so on.
            guard count.nonzeroBitCount == 1, count.trailingZeroBitCount % 2 == 1, state.credit >= Self.learningCost
            else { return .takeGeneralPath }
            state.credit -= Self.learningCost
            return .learn
        }
    }

    func add(_ recipe: Recipe, generation: UInt64) {
        let fingerprint: UInt64 = recipe.key.fingerprint
        state.withLock { state in
            guard generation >= state.generation else { return }
            if generation > state.generation {
                state.generation = generation
                state.recipes = [:]
                state.byteCount = 0
            }
            while state.byteCount > Self.bytesMax, let dropped = state.recipes.randomElement()?.key {
                state.byteCount -= state.recipes.removeValue(forKey: dropped)?.byteCount ?? 0
            }
            state.byteCount +=
                recipe.byteCount - (state.recipes.updateValue(recipe, forKey: fingerprint)?.byteCount ?? 0)
            state.sightings[Int(fingerprint % UInt64(state.sightings.count))] = (0, 0)
        }
    }

    func countFollowed(_ kind: RecipeKind, in namespace: String) {
        state.withLock { state in
            state.followed += 1
            state.traffic[ObjectIdentifier(kind), default: Traffic()].hit(in: namespace)
        }
    }

    /// The number of writes that have followed the recipe of an earlier one.
    var followedCount: Int { state.withLock { $0.followed } }
}
