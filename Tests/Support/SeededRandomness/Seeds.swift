import Glibc

/// Selects the seeds of tests by `MARTLET_SEEDS`, and shortens long tests unless it is `all`.
///
/// After a failure, `tools/lib/shard-tests` prints the command that repeats the test. That command selects the test's
/// last parameter, if its label is `seed`.
package enum Seeds {
    package static let selection: SeedSelection = {
        let text: String = unsafe getenv("MARTLET_SEEDS").map { unsafe String(cString: $0) } ?? ""
        if let selection = SeedSelection(text) { return selection }
        let message = "error: MARTLET_SEEDS must be all, a seed such as 7, or a range such as 10-30, not '\(text)'\n"
        _ = unsafe write(STDERR_FILENO, message, message.utf8.count)
        _exit(64)
    }()

    /// Expectations about the sum of all seeds hold only then.
    package static var areAll: Bool { selection == .all }

    /// Whether a test gets its own seeds, all or some. Other seeds need not meet any expectation about their sum.
    package static var areOwn: Bool { selection == .short || selection == .all }

    /// Returns the seeds of this run. A short run has the first tenth, but at least one.
    package static func of(_ seeds: some Collection<UInt64>) -> [UInt64] {
        of(seeds, short: seeds.prefix(count(seeds.count)))
    }

    /// The same for a test that chooses the seeds of its short run.
    package static func of(_ seeds: some Collection<UInt64>, short: some Collection<UInt64>) -> [UInt64] {
        selection.seeds(all: seeds, short: short)
    }

    /// The same for a quick test, whose short run has each of its seeds.
    package static func each(_ seeds: some Collection<UInt64>) -> [UInt64] { of(seeds, short: seeds) }

    /// The seed of a test that has only one. Of a range, it gets the first.
    package static func one(_ seed: UInt64) -> UInt64 {
        if case .only(let range) = selection { range.lowerBound } else { seed }
    }

    /// Returns the first tenth of some cases in a short run. Selected seeds get all, so that they repeat any failure.
    package static func cases<Case>(_ cases: some Collection<Case>) -> [Case] {
        Array(cases.prefix(areOwn ? count(cases.count) : cases.count))
    }

    /// Returns how many of `all` inputs or rounds this run has: all, or a tenth but at least one.
    package static func count(_ all: Int) -> Int { areAll ? all : (all + 9) / 10 }

    /// The distance between the points at which a test interrupts or damages something. A prime number does not keep
    /// hitting the same step of a cycle.
    package static let stride: Int = areAll ? 1 : 7

    /// The points of this run, from `first` on without an end.
    package static func points(from first: Int) -> some Sequence<Int> { sequence(first: first) { $0 + stride } }
}
