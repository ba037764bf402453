import FoundationEssentials
import Glibc

/// A directory that is deleted with its content.
public final class TemporaryDirectory: Sendable {
    public let path: String

    public init() {
        var template = Array("/tmp/martlet-tests-XXXXXX".utf8CString)
        guard unsafe mkdtemp(&template) != nil else { preconditionFailure("no temporary directory") }
        path = String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    deinit {
        // What is left in /tmp fails no test.
        try? FileManager.default.removeItem(atPath: path)
    }
}
