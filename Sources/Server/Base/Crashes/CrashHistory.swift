import Encodings

/// The recent crashes of a server, and what its components have to skip because of them. Has no file or clock.
package struct CrashHistory: Equatable, Sendable {
    package struct Crash: Equatable, Sendable {
        /// Since 1970.
        package var seconds: Int64
        package var activity: Activity

        package init(seconds: Int64, _ activity: Activity) {
            self.seconds = seconds
            self.activity = activity
        }
    }

    /// What a component skips.
    package enum Scope: String, Sendable {
        case object
        /// All objects of a namespace. One workload can create many objects that cause the same crash.
        case namespace
        /// Everything: the component does not start.
        case component

        /// The number of crashes after which it is skipped.
        package var crashesMax: Int {
            switch self {
            case .object: 2
            case .namespace: 5
            case .component: 10
            }
        }
    }

    /// Older crashes are dropped when the history is read.
    package static let keptSeconds: Int64 = 24 * 3600
    private static let crashesMax: Int = 1_000

    /// Oldest first.
    package private(set) var crashes: [Crash] = []
    /// The number of lines that were not understood.
    package private(set) var damagedCount: Int = 0

    /// Parses the lines of ``text``.
    package init(_ text: String = "", nowSeconds: Int64 = 0) {
        // Earlier versions also recorded the libraries of strategies and, with a seventh field, out-of-memory kills.
        let lines = text.split(separator: "\n").filter { line in
            !["ended", "in-use"].contains(line.prefix { $0 != " " })
                && line.utf8.count { $0 == UInt8(ascii: "\t") } != 6
        }
        let parsed: [Crash?] = lines.suffix(Self.crashesMax).map(Crash.init(line:))
        damagedCount = parsed.count { $0 == nil }
        crashes = parsed.compactMap { $0 }.filter { $0.seconds > nowSeconds - Self.keptSeconds }
    }

    package var text: String { crashes.map(\.line).joined() }

    /// Returns the widest scope that is skipped and contains `activity`. A crash in an included strategy counts
    /// against the pod that it was called for.
    package func skippedScope(of activity: Activity) -> Scope? {
        let own: [Activity] = crashes.filter { $0.activity.component == activity.component }.map { crash in
            var crashed: Activity = crash.activity
            crashed.strategy = ""
            return crashed
        }
        if own.count >= Scope.component.crashesMax { return .component }
        let inNamespace: Int = activity.namespace.isEmpty ? 0 : own.count { $0.namespace == activity.namespace }
        if inNamespace >= Scope.namespace.crashesMax { return .namespace }
        let onObject: Int = activity.name.isEmpty ? 0 : own.count { $0 == activity }
        return onObject >= Scope.object.crashesMax ? .object : nil
    }

    /// The time of the last crash in exactly this activity.
    package func lastSeconds(of activity: Activity) -> Int64? { crashes.last { $0.activity == activity }?.seconds }

    /// Gives an object new attempts. Its crashes still count for its namespace and its component.
    package mutating func forgive(_ activity: Activity) {
        for index in crashes.indices where crashes[index].activity == activity { crashes[index].activity.name = "" }
    }
}

extension CrashHistory.Crash {
    /// Seconds, component, kind, namespace, name and strategy: percent-encoded, with tabs between them.
    package var line: String { StringSink.text { writeLine(to: &$0) } }

    package func writeLine(to sink: inout some TextSink) {
        func field(_ text: String) {
            sink.put("\t")
            sink.put(encoding: text)
        }
        sink.put(number: UInt64(clamping: seconds))
        field(activity.component)
        field(activity.kind)
        field(activity.namespace)
        field(activity.name)
        field(activity.strategy)
        sink.put("\n")
    }

    fileprivate init?(line: Substring) {
        let fields: [String] = line.split(separator: "\t", omittingEmptySubsequences: false)
            .map { PercentEncoding.decode($0) }
        guard fields.count == 6, let seconds = Int64(fields[0]) else { return nil }
        var activity: Activity = Activity(component: fields[1])
            .about(kind: fields[2], namespace: fields[3], name: fields[4])
        activity.strategy = fields[5]
        self.init(seconds: seconds, activity)
    }
}
