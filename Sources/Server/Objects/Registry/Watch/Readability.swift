import StoreCore
import Wire

/// The stored versions of objects that can be decoded, as known at one moment.
///
/// Valid versions are decoded once. ``WatchHub`` checks new ones before it notifies any watch, and checks those from
/// before the start in the background. Lists can therefore skip invalid objects without decoding every object.
struct Readability: Sendable {
    /// The revision at the start. Newer versions are checked when they are written.
    private let start: Revision
    /// The newest revision whose objects have been checked.
    fileprivate(set) var checkedThrough: Revision
    /// The revision at which the check of the versions from before the start ended; nil until then.
    fileprivate(set) var startCheckedAt: Revision?
    /// The types of which all checked versions were canonical.
    fileprivate var canonicalTypes: Set<ObjectIdentifier>
    /// The revisions of versions that cannot be decoded. Others can have the same one, as a quota has that of the object
    /// that it counts, so that versions with these revisions are decoded again.
    fileprivate(set) var unreadable: Set<Revision> = []

    /// - Parameter types: The built-in types in which objects are stored.
    init(start: Revision, types: some Sequence<MessageType>) {
        (self.start, checkedThrough) = (start, start)
        canonicalTypes = Set(types.map(ObjectIdentifier.init))
    }

    /// Whether a version has been checked and is exactly what this program writes.
    ///
    /// - Parameter read: A revision at which it was the newest version; nil for the present one.
    func isCanonical(_ bytes: RawSpan, as type: MessageType, _ revision: Revision, readAt read: Revision?) -> Bool {
        // Of the versions from before the start, only the newest ones are checked.
        let isChecked = revision > start ? revision <= checkedThrough : hasCheckedStart && read ?? start >= start
        return isChecked && canonicalTypes.contains(ObjectIdentifier(type)) && !EncryptedValue.isEncrypted(bytes)
    }

    /// Whether all versions are checked that were the newest at the start, also those that were replaced meanwhile.
    private var hasCheckedStart: Bool { startCheckedAt.map { $0 <= checkedThrough } ?? false }

    /// Whether the check at the start may miss a version because it was replaced.
    func mayMiss(replaced revision: Revision) -> Bool { revision <= start && !hasCheckedStart }

    /// Whether the version with `revision` can be decoded. Decodes it if it has not been checked yet.
    func isReadable(_ bytes: RawSpan, as type: MessageType, _ revision: Revision) -> Bool {
        // Depends on the keys of the moment, not on the version.
        guard !EncryptedValue.isEncrypted(bytes) else { return false }
        let isChecked = revision <= checkedThrough && (startCheckedAt != nil || revision > start)
        if isChecked, unreadable.isEmpty || !unreadable.contains(revision) { return true }
        return Self.error(of: bytes, as: type) == nil
    }

    /// Returns the error in decoding the bytes; nil if they are valid.
    static func error(of bytes: RawSpan, as type: MessageType) -> ProtobufError? { check(bytes, as: type).error }

    static func check(_ bytes: RawSpan, as type: MessageType) -> (isCanonical: Bool, error: ProtobufError?) {
        do throws(ProtobufError) { return (try ObjectCodec.check(bytes, as: type), nil) } catch {
            return (false, error)
        }
    }
}

/// The stored objects that cannot be decoded, with messages for operators.
struct UnreadableObjects {
    private(set) var known: Readability
    /// The revisions of the current ones, by key.
    private var present: [[UInt8]: Revision] = [:]
    /// Messages that have not been reported yet.
    private var lines: [String] = []
    private var linesLeft = Self.linesMax
    /// What encrypts the objects that cannot be decrypted.
    private(set) var missingKeys: Set<EncryptedValue> = []
    private var hasUnencrypted = false
    /// New versions that cannot be decrypted, with the kinds of their objects. A member that catches up gets old versions
    /// too, which later ones replace, so that these are reported once they are known to be the newest.
    private(set) var suspects: [[UInt8]: Suspect] = [:]

    struct Suspect {
        var revision: Revision
        var kind: ObjectIdentifier?
    }

    /// Whether there are, or may be, objects that cannot be decrypted.
    var hasUndecryptable: Bool { !missingKeys.isEmpty || !suspects.isEmpty }

    /// The maximum number of messages. A kind from another version of the program may have any number of invalid
    /// objects.
    private static let linesMax = 1_000

    init(_ known: Readability) { self.known = known }

    var count: Int { present.count }

    /// Records that the versions up to `revision` have been checked.
    mutating func record(checkedThrough revision: Revision) { known.checkedThrough = revision }

    /// Records that all versions from before the start have been checked.
    mutating func record(startCheckedAt revision: Revision) { known.startCheckedAt = revision }

    /// Records that a version of a kind is not canonical, or could not be checked.
    mutating func record(irregular kind: ObjectIdentifier) { known.canonicalTypes.remove(kind) }

    /// Removes a key whose object has a new version or was deleted.
    mutating func forget(_ key: [UInt8]) {
        if !present.isEmpty { present[key] = nil }
    }

    /// Adds the newest version of an object.
    ///
    /// - Parameter compacted: The oldest revision that can still be read.
    mutating func add(
        _ key: [UInt8], _ revision: Revision, _ line: String, compacted: Revision
    ) {
        guard present.updateValue(revision, forKey: key) != revision else { return }
        known.unreadable.insert(revision)
        if known.unreadable.count > 2 * present.count + Self.linesMax {
            known.unreadable = known.unreadable.filter { $0 >= compacted }.union(present.values)
        }
        report(line)
    }

    /// Adds a new version that cannot be decrypted. Returns whether there was none to look at.
    mutating func add(suspect: Suspect, at key: [UInt8]) -> Bool {
        // One that lacks the same key stands for the others.
        guard suspects.count < Self.linesMax || suspects[key] != nil else { return false }
        defer { suspects[key] = suspect }
        return suspects.isEmpty
    }

    /// Removes a version that was looked at, unless there is a newer one.
    mutating func remove(suspect: Suspect, at key: [UInt8]) {
        if suspects[key]?.revision == suspect.revision { suspects[key] = nil }
    }

    /// Records an object that cannot be decrypted. There is one message for all that lack the same key.
    mutating func add(undecryptable key: [UInt8], _ value: EncryptedValue) {
        guard missingKeys.count < Self.linesMax, missingKeys.insert(value).inserted else { return }
        report(
            "\(String(decoding: key, as: UTF8.self)) cannot be read, nor can lists with it: \(value.problem). "
                + "All members need the same file")
    }

    /// Records an object that another member has not encrypted. There is one message for all.
    mutating func add(unencrypted key: [UInt8]) {
        guard !hasUnencrypted else { return }
        hasUnencrypted = true
        report(
            "\(String(decoding: key, as: UTF8.self)) was written without encryption by a member whose "
                + "--encryption-provider-config is not this one's. All members need the same file; write such "
                + "objects again afterwards")
    }

    /// Adds a message to report, up to a limit.
    private mutating func report(_ line: String) {
        guard linesLeft > 0 else { return }
        linesLeft -= 1
        lines.append(line)
        if linesLeft == 0 { lines.append("more stored objects cannot be decoded; no others are named") }
    }

    /// Returns and removes the messages to report.
    mutating func drainLines() -> [String] {
        defer { lines = [] }
        return lines
    }
}
