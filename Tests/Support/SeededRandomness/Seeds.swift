import Glibc

/// Shortens long seeded tests. `tools/test debug` runs every file that uses this type again with `MARTLET_SEEDS=all`.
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
        Array(cases.prefix(areAll ? cases.count : (cases.count + 9) / 10))
    }
}
