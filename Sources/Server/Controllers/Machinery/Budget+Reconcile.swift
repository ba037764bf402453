import APIClient
import APIErrors
import Wire

extension Budget {
    /// Spends from the reconcile's budget. Throws if it is exceeded, in which case what was computed is incomplete.
    static func require(steps: Int = 0) throws(APIError) {
        do throws(Exceeded) { try charge(steps: steps) } catch { throw .noResponse("the reconcile \(error)") }
    }
}

extension LabelSelector {
    /// Up to this size, a match costs no more than reading the object, so any number of objects can be matched.
    private static let freeSize: Int = 100

    /// What a reconcile spends to match `count` objects.
    func steps(toMatch count: Int) -> Int {
        count * max(0, requirements.reduce(-Self.freeSize) { $0 + 1 + $1.values.count })
    }
}
