import StoreCore
import Wire

/// The stored versions of objects that can be decoded, as known at one moment.
///
/// Valid versions are decoded once. ``WatchHub`` checks new ones before it notifies any watch, and checks those from
/// before the start in the background. Lists can therefore find invalid objects without decoding every object.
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
        return isChecked && canonicalTypes.contains(ObjectIdentifier(type)) && ReadProblem(markedIn: bytes) == nil
    }

    /// Whether all versions are checked that were the newest at the start, also those that were replaced meanwhile.
    private var hasCheckedStart: Bool { startCheckedAt.map { $0 <= checkedThrough } ?? false }

    /// Whether the check at the start may miss a version because it was replaced.
    func mayMiss(replaced revision: Revision) -> Bool { revision <= start && !hasCheckedStart }

    /// Returns why the version with `revision` cannot be read; nil if it can. Decodes it if it has not been checked yet.
    func problem(of bytes: RawSpan, as type: MessageType, _ revision: Revision) -> ReadProblem? {
        // Depends on the keys of the moment, not on the version.
        if let problem = ReadProblem(markedIn: bytes) { return problem }
        let isChecked = revision <= checkedThrough && (startCheckedAt != nil || revision > start)
        if isChecked, unreadable.isEmpty || !unreadable.contains(revision) { return nil }
        return Self.check(bytes, as: type).problem
    }

    /// - Parameter type: Nil for a resource that is not served, whose objects are not decoded.
    static func check(_ bytes: RawSpan, as type: MessageType?) -> (isCanonical: Bool, problem: ReadProblem?) {
        if let problem = ReadProblem(markedIn: bytes) { return (false, problem) }
        guard let type else { return (false, nil) }
        do throws(ProtobufError) { return (try ObjectCodec.check(bytes, as: type), nil) } catch {
            return (false, .undecodable("\(error)"))
        }
    }
}

/// The stored objects that cannot be read, with messages for operators.
struct UnreadableObjects {
    /// The newest version of an object that cannot be read.
    struct Object {
        var revision: Revision
        /// The last readable version, which the caches still have.
        var cached: [UInt8]?
        /// Whether operators have been told. A member that catches up gets old versions too, which later ones replace,
        /// so a missing key is reported once the version is known to be the newest.
        var isReported = false
    }

    private(set) var known: Readability
    /// By key.
    private(set) var present: [[UInt8]: Object] = [:]
    /// The collections that have, or had, such objects.
    private(set) var collections: Set<[UInt8]> = []
    /// The keys of objects that caches have lacked since the start, because they cannot be decrypted.
    private(set) var uncached: Set<[UInt8]> = []
    /// Whether a task reads the present ones again.
    var isRetrying = false
    /// Messages that have not been reported yet.
    private var lines: [String] = []
    private var linesLeft = Self.linesMax
    /// What encrypts the objects that cannot be decrypted.
    private var missingKeys: Set<EncryptedValue> = []
    private var hasUnencrypted = false

    /// The maximum number of messages. A kind from another version of the program may have any number of invalid
    /// objects.
    private static let linesMax = 1_000

    init(_ known: Readability) { self.known = known }

    /// Records that the versions up to `revision` have been checked.
    mutating func record(checkedThrough revision: Revision) { known.checkedThrough = revision }

    /// Records that all versions from before the start have been checked.
    mutating func record(startCheckedAt revision: Revision) { known.startCheckedAt = revision }

    /// Records that a version of a kind is not canonical, or could not be checked.
    mutating func record(irregular kind: ObjectIdentifier) { known.canonicalTypes.remove(kind) }

    /// Removes a key whose object has a new version, was deleted, or has become readable.
    @discardableResult
    mutating func remove(_ key: [UInt8]) -> Object? { present.isEmpty ? nil : present.removeValue(forKey: key) }

    /// Adds the newest version of an object.
    ///
    /// - Parameter compacted: The oldest revision that can still be read.
    mutating func add(_ object: Object, at key: [UInt8], in collection: [UInt8], compacted: Revision) {
        present[key] = object
        collections.insert(collection)
        known.unreadable.insert(object.revision)
        if known.unreadable.count > 2 * present.count + Self.linesMax {
            known.unreadable = known.unreadable.filter { $0 >= compacted }.union(present.values.map(\.revision))
        }
    }

    mutating func record(uncached key: [UInt8]) { uncached.insert(key) }

    /// Records that the caches have received the newest change of a key, unless that is unreadable too.
    mutating func record(delivered key: @autoclosure () -> [UInt8]) {
        guard !uncached.isEmpty else { return }
        let key = key()
        if present[key] == nil { uncached.remove(key) }
    }

    /// Tells operators about a present object, once.
    ///
    /// - Parameter line: The message for an undecodable object.
    mutating func report(_ problem: ReadProblem, at key: [UInt8], line: () -> String) {
        guard present[key]?.isReported == false else { return }
        present[key]?.isReported = true
        switch problem {
        case .encrypted(let value): add(undecryptable: key, value)
        case .undecodable: report(line())
        }
    }

    /// Records an object that cannot be decrypted. There is one message for all that lack the same key.
    private mutating func add(undecryptable key: [UInt8], _ value: EncryptedValue) {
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
