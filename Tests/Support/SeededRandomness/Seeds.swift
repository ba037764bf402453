import Glibc

/// Shortens long tests, unless `MARTLET_SEEDS=all` is set, as in CI.
package enum Seeds {
    /// Expectations about the sum of all seeds hold only then.
    package static let areAll: Bool = {
        let value = unsafe getenv("MARTLET_SEEDS").map { unsafe String(cString: $0) } ?? ""
        precondition(value == "all" || value.isEmpty, "MARTLET_SEEDS must be all, or unset")
        return value == "all"
    }()

    /// Returns the seeds of this run: all, or the first tenth but at least one.
    package static func of(_ seeds: some Collection<UInt64>) -> [UInt64] { cases(seeds) }

    /// The same for cases of which each searches many seeds.
    package static func cases<Case>(_ cases: some Collection<Case>) -> [Case] {
        Array(cases.prefix(count(cases.count)))
    }

    /// Returns how many of `all` inputs or rounds this run has: all, or a tenth but at least one.
    package static func count(_ all: Int) -> Int { areAll ? all : (all + 9) / 10 }

    /// The distance between the points at which a test interrupts or damages something. A prime number does not keep
    /// hitting the same step of a cycle.
    package static let stride: Int = areAll ? 1 : 7

    /// The points of this run, from `first` on without an end.
    package static func points(from first: Int) -> some Sequence<Int> { sequence(first: first) { $0 + stride } }
}
