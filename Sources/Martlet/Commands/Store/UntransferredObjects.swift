import CommandSupport
import ControlPlane
import Posix

/// The objects that an import or an export cannot read. With any of them the command fails: a cluster without such an
/// object would delete what belongs to it.
struct UntransferredObjects {
    enum Problem {
        case encrypted
        case undecodable(String)
    }

    /// The objects that are named.
    private static let namedMax = 100

    private var count = 0
    private var hasEncrypted = false

    /// Names an object on standard error.
    mutating func add(_ key: [UInt8], _ problem: Problem) {
        count += 1
        let reason: String
        switch problem {
        case .encrypted:
            hasEncrypted = true
            reason = "no provider of the \(EncryptionFile.flag) can read it"
        case .undecodable(let text): reason = text
        }
        if count <= Self.namedMax { LogOutput.writeLine("\(String(decoding: key, as: UTF8.self)): \(reason)") }
    }

    /// - Parameters:
    ///   - outcome: What the command has not done.
    ///   - removal: The remedy for undecodable objects.
    /// - Throws: If there are such objects.
    func check(outcome: String, removal: String) throws(CommandError) {
        guard count > 0 else { return }
        let remedy = hasEncrypted ? "set \(EncryptionFile.flag) to a file with all keys of the cluster" : removal
        throw CommandError(
            "Error: \(count) \(count == 1 ? "object" : "objects") cannot be read, so \(outcome): \(remedy)")
    }
}
