import Caching
import Synchronization
import Wire

/// When writes follow recipes.
public enum RecipeUse: String, Sendable {
    case never
    /// From the eighth similar write on.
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
        var recipes: BoundedCache<UInt64, Recipe> = BoundedCache(bytesMax: RecipeBook.bytesMax)
        /// How often recent keys have occurred. A key replaces another one with the same index.
        var sightings: [(fingerprint: UInt64, count: Int)] = Array(repeating: (0, 0), count: 2048)
        /// Each write earns one, and each attempt to learn costs ``learningCost``.
        var credit: Int = RecipeBook.creditMax
        var followed: Int = 0
    }

    private static let bytesMax: Int = 4 * 1024 * 1024
    /// Learning takes the general path twice, so that it adds a quarter at most if no recipe is ever used again.
    private static let learningCost: Int = 8
    private static let creditMax: Int = 64 * learningCost

    let misses: MissCounts = MissCounts()
    private let state: Mutex<State> = Mutex(State())

    func advice(for write: ScannedWrite, _ use: RecipeUse) -> Advice {
        let fingerprint: UInt64 = write.key.fingerprint
        return state.withLock { state in
            state.credit = min(state.credit + 1, Self.creditMax)
            if let recipe = state.recipes.value(for: fingerprint), recipe.key.hasSameBytes(as: write.key) {
                return .follow(recipe)
            }
            let index: Int = Int(fingerprint % UInt64(state.sightings.count))
            let count: Int = state.sightings[index].fingerprint == fingerprint ? state.sightings[index].count + 1 : 1
            state.sightings[index] = (fingerprint, count)
            guard use != .always else { return .learn }
            // Learning pays after five more writes. It is tried at the 8th, 32nd, 128th time, and so on.
            guard count >= 8, count.nonzeroBitCount == 1, count.trailingZeroBitCount % 2 == 1,
                state.credit >= Self.learningCost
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
                state.recipes = BoundedCache(bytesMax: Self.bytesMax)
            }
            state.recipes.insert(recipe, for: fingerprint, bytes: recipe.byteCount)
            state.sightings[Int(fingerprint % UInt64(state.sightings.count))] = (0, 0)
        }
    }

    func countFollowed() { state.withLock { $0.followed += 1 } }

    /// The number of writes that have followed the recipe of an earlier one.
    var followedCount: Int { state.withLock { $0.followed } }
}
