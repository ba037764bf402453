internal import Kubernetes

/// A level of the Pod Security Standards, from the least to the most strict.
public enum SecurityLevel: String, CaseIterable, Comparable, Sendable {
    case privileged, baseline, restricted

    public static func < (one: SecurityLevel, other: SecurityLevel) -> Bool { one.rank < other.rank }
    private var rank: Int { Self.allCases.firstIndex(of: self) ?? 0 }
}

/// The Kubernetes version whose checks apply.
public enum StandardVersion: Hashable, Sendable {
    case latest
    /// The minor version of `v1.25`.
    case minor(Int)

    /// The newest version of Kubernetes whose checks are there.
    public static let newestMinor: Int = KubernetesVersion.minor

    /// Parses `latest` or `v1.25`; nil for other texts.
    public init?(_ text: String) {
        if text == "latest" {
            self = .latest
            return
        }
        let digits = text.dropFirst(3)
        guard text.hasPrefix("v1."), digits.utf8.allSatisfy({ 0x30...0x39 ~= $0 }), let minor = Int(digits),
            String(minor) == digits
        else { return nil }
        self = .minor(minor)
    }
}

/// A level with the version of its checks, written as `restricted:v1.25`.
public struct SecurityStandard: Hashable, Sendable {
    public var level: SecurityLevel
    public var version: StandardVersion

    public init(_ level: SecurityLevel, _ version: StandardVersion = .latest) {
        self.level = level
        self.version = version
    }
}

extension StandardVersion: CustomStringConvertible {
    public var description: String {
        switch self {
        case .latest: "latest"
        case .minor(let minor): "v1.\(minor)"
        }
    }
}

extension SecurityStandard: CustomStringConvertible {
    public var description: String { "\(level.rawValue):\(version)" }
}
