import BuildInfo
import Kubernetes
import Wire

/// The response of `/version`.
public struct VersionInfo: Hashable, Sendable {
    /// `v1.36.0+martlet`: the compatible Kubernetes version.
    public var gitVersion: String
    public var gitCommit: String
    /// In the format of RFC 3339.
    public var buildDate: String
    /// `linux/amd64`.
    public var platform: String

    public init(
        gitVersion: String = Self.gitVersion, gitCommit: String = Self.gitCommit,
        buildDate: String = "1970-01-01T00:00:00Z", platform: String = Self.platform
    ) {
        self.gitVersion = gitVersion
        self.gitCommit = gitCommit
        self.buildDate = buildDate
        self.platform = platform
    }

    public static var gitVersion: String { KubernetesVersion.tag + "+martlet" }

    /// The commit of Martlet that this program was built from.
    public static var gitCommit: String { Build.current.commitHash }
    private static var gitTreeState: String { Build.current.isDirty ? "dirty" : "clean" }

    /// There is none, and clients expect a text.
    public static let goVersion = "none"

    /// The platform that this program was built for.
    public static var platform: String {
        #if arch(arm64)
            "linux/arm64"
        #else
            "linux/amd64"
        #endif
    }

    /// The body of the response, with the keys of kube-apiserver.
    public var json: [UInt8] {
        let numbers = gitVersion.drop { $0 == "v" }.split(separator: ".").map(String.init)
        let major = numbers.first ?? "1"
        let minor = numbers.count > 1 ? numbers[1] : "0"
        let before = Int(minor).map { String(max(0, $0 - 1)) } ?? minor
        let fields = [
            ("major", major), ("minor", minor), ("emulationMajor", major),
            ("emulationMinor", minor), ("minCompatibilityMajor", major),
            ("minCompatibilityMinor", before), ("gitVersion", gitVersion),
            ("gitCommit", gitCommit), ("gitTreeState", Self.gitTreeState), ("buildDate", buildDate),
            ("goVersion", Self.goVersion), ("compiler", "swiftc"), ("platform", platform),
        ]
        var writer = ByteWriter()
        var separator: StaticString = "{\n  "
        for (key, value) in fields {
            writer.append(separator)
            separator = ",\n  "
            JSONWriter.write(.string(key), into: &writer)
            writer.append(": ")
            JSONWriter.write(.string(value), into: &writer)
        }
        writer.append("\n}")
        return writer.array()
    }
}
