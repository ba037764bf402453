import APIErrors
import Synchronization

/// Warnings about a request that is accepted; they become Warning headers of the response.
public final class Warnings: Sendable {
    /// Further warnings are dropped.
    private static let countMax = 100
    private static let charactersMax = 4096
    private static let charactersOfEachMax = 256
    private let added = Mutex<(texts: [String], diagnostics: [Diagnostic])>(([], []))
    private let keepsDiagnostics: Bool

    /// - Parameter keepsDiagnostics: Whether to collect ``diagnostics``, which a response does not need.
    public init(keepsDiagnostics: Bool = false) { self.keepsDiagnostics = keepsDiagnostics }

    /// Adds a warning that is not about a field.
    public func add(_ text: String) { add(text, for: [Diagnostic(.suspicious, field: "", text: text)]) }

    public func add(_ warning: Diagnostic) { add(warning.text, for: [warning]) }

    /// Adds a warning, unless it is there already.
    func add(_ text: String, for reasons: @autoclosure () -> [Diagnostic]) {
        let kept = keepsDiagnostics ? reasons() : []
        added.withLock { added in
            guard added.texts.count < Self.countMax, !added.texts.contains(text) else { return }
            added.texts.append(String(text.prefix(Self.charactersMax)))
            added.diagnostics += kept
        }
    }

    public var all: [String] { added.withLock { $0.texts } }

    package var diagnostics: [Diagnostic] { added.withLock { $0.diagnostics } }

    /// The warnings as they are sent. If together they are longer than ``charactersMax``, each is
    /// truncated, as in Kubernetes.
    package var shortened: [String] {
        let all = all
        guard all.reduce(0, { $0 + $1.count }) > Self.charactersMax else { return all }
        return all.prefix(Self.charactersMax / Self.charactersOfEachMax)
            .map { String($0.prefix(Self.charactersOfEachMax)) }
    }
}
