internal import Raft
internal import StoreCore

#if canImport(Glibc)
    internal import Glibc
#else
    internal import Musl
#endif

/// The identity of a member and of its cluster, from its directory, so that another member's log is not taken for its
/// own.
typealias MemberIdentity = IdentityFile

/// The identity file and its copy. Without either, the owner of the log is unknown. The copy is used if the first is
/// damaged or lost.
struct IdentityFiles {
    let directory: Directory
    let disk: any Disk

    static let names = ["member", "member.copy"]

    /// Reads the directory's identity, or gives it a new one. Mends what is damaged.
    ///
    /// - Throws: ``StoreError/damaged(file:_:)`` if there is a log without an identity, or if both files are damaged.
    func open(_ options: StoreOptions) throws(StoreError) -> IdentityFile {
        let texts = try Self.names.map { name throws(StoreError) in try bytes(name) }
        let found = texts.map { $0.flatMap { IdentityFile($0.raw) } }
        if let identity = found[0] ?? found[1] {
            if found[0] == nil || found[0] != found[1] { try write(identity) }
            return identity
        }
        let path = directory.file(Self.names[0])
        guard texts.allSatisfy({ $0 == nil }) else {
            throw .damaged(file: path, LogDamage(offset: 0, reason: .contents))
        }
        guard try !directory.names().contains(where: { Self.names.contains($0) || DamagedLog.isOfLog($0) }) else {
            throw .damaged(file: path, LogDamage(offset: 0, reason: .missing))
        }
        let identity = options.cluster?.identity ?? .alone()
        try write(identity)
        return identity
    }

    /// Nil if there is no such file, or an empty one.
    private func bytes(_ name: String) throws(StoreError) -> [UInt8]? {
        guard let count = directory.fileBytes(name), count > 0 else { return nil }
        let path = directory.file(name)
        let file = try MappedFile(path, try disk.open(path), byteCount: count)
        return file.withBytes { [UInt8]($0) }
    }

    /// Replaces both files atomically. A crash between the two does no harm, as the new identity was not used yet.
    func write(_ identity: IdentityFile) throws(StoreError) {
        for name in Self.names { try write(identity.encoded(isCopy: name != Self.names[0]), to: directory.file(name)) }
        try disk.syncDirectory(directory.path)
    }

    /// Records or removes the log's end. Overwrites the files, as a member must stop and start on a full disk. A crash
    /// can tear only one of them, and ``open(_:)`` then uses the other.
    func overwrite(_ identity: IdentityFile) throws(StoreError) {
        let bytes = identity.encoded()
        let copyBytes = identity.encoded(isCopy: true)
        let fits = Self.names.allSatisfy { directory.fileBytes($0) ?? .max <= bytes.count }
        guard fits else { return try write(identity) }
        let first = try disk.open(directory.file(Self.names[0]))
        defer { close(first) }
        let copy = try disk.open(directory.file(Self.names[1]))
        defer { close(copy) }
        // An earlier process may have ended before it synced the copy.
        try disk.sync(copy)
        try disk.write(bytes.raw, to: first, at: 0)
        try disk.sync(first)
        try disk.write(copyBytes.raw, to: copy, at: 0)
        try disk.sync(copy)
    }

    /// Called before the log is extended.
    func removeLogEnd(from identity: inout IdentityFile) throws(StoreError) {
        guard identity.logEnd != nil else { return }
        identity.logEnd = nil
        try overwrite(identity)
    }

    private func write(_ bytes: [UInt8], to path: String) throws(StoreError) {
        // What a crash has left of an earlier attempt may be longer.
        try disk.remove(path + ".new")
        let descriptor = try disk.create(path + ".new", bytes: 0, isWritten: false)
        defer { close(descriptor) }
        try disk.write(bytes.raw, to: descriptor, at: 0)
        try disk.sync(descriptor)
        try disk.rename(path + ".new", to: path)
    }
}

extension IdentityFile {
    /// A cluster of one.
    fileprivate static func alone() -> IdentityFile {
        let member = MemberID(.random(in: 1 ... .max))
        return IdentityFile(
            member: member,
            initialMembers: ClusterMembers(
                cluster: .random(in: 1 ... .max), membership: Membership(voters: [member])))
    }
}
