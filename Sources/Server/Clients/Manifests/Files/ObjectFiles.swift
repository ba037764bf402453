import Glibc
import Posix
import Wire

/// Reads objects from files, directories and archives, for every command that takes `-f` or `--from`.
package struct ObjectFiles {
    /// Says why the search of a directory skips an entry, by its absolute path.
    package var skipping: (String) -> SkippedFiles.Reason? = {
        $0.split(separator: "/").last?.hasPrefix(".") == true ? .hidden : nil
    }
    package var skipped = SkippedFiles()
    /// Of the files that are read in directories and archives.
    package var extensions: Set<String> = ["yaml", "yml", "json", "pb", "bin", "gz"]
    /// Whether an archive has the files of ``manifests(at:isRecursive:entering:)``, and each counts as named.
    package var expectsManifests: Bool = false
    package let purpose: ManifestReader.Purpose

    /// Larger than an object, so a file with objects shows that within this many bytes.
    private static let headBytes: Int = 4 << 20
    private static let dumpBytesMax: Int = 4 << 30
    /// The first bytes of formats that people may expect to work, and what to do instead.
    private static let otherFormats: [(magic: [UInt8], problem: String)] = [
        ([0x50, 0x4b, 0x03, 0x04], "is a zip archive: unpack it first"),
        ([0xfd, 0x37, 0x7a, 0x58, 0x5a], "is compressed with xz: unpack it first"),
        ([0x28, 0xb5, 0x2f, 0xfd], "is compressed with zstd: unpack it first"),
        (Array("BZh".utf8), "is compressed with bzip2: unpack it first"),
        (Array("\0GITCRYPT".utf8), "is locked by git-crypt: run `git-crypt unlock` first"),
        (Array("$ANSIBLE_VAULT".utf8), "is encrypted with Ansible Vault: decrypt it first"),
        (Array("MARTBAK".utf8), "is a snapshot: name its file in --from, or list it with `martlet store dump`"),
    ]

    package init(for purpose: ManifestReader.Purpose = .manifests) { self.purpose = purpose }

    /// Of a file, and of all that is read of an archive.
    private var bytesMax: Int { purpose == .dump ? Self.dumpBytesMax : Documents.fileBytesMax }

    /// Calls `body` with the objects and the problems, in the order of the files.
    package mutating func read(_ paths: [String], _ body: (ManifestReader.Entry) throws -> Void) throws {
        for file in try files(at: paths) { try read(file, body) }
    }

    package mutating func read(_ file: InputFile, _ body: (ManifestReader.Entry) throws -> Void) throws {
        try forEachContent(of: file) { [purpose] file, bytes in
            try ManifestReader.read(bytes, of: file, for: purpose, body)
        }
    }

    /// Calls `body` with the decompressed content of a file, or of each file in an archive.
    ///
    /// - Parameter body: Returns false if the file has no objects, so that it counts as skipped.
    package mutating func forEachContent(of file: InputFile, _ body: (InputFile, [UInt8]) throws -> Bool) throws {
        // /dev/stdin cannot be opened if it is a socket, or another user's pipe.
        let descriptor: Int32 = file.path == "-" ? dup(STDIN_FILENO) : unsafe open(file.path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw InputError(FileError("read", file.name)) }
        defer { close(descriptor) }
        try unpack(ByteSource(name: file.name, descriptor: descriptor).decompressed(), file, body)
    }

    /// Does the same for a file that is in memory.
    package mutating func forEachContent(
        of file: InputFile, bytes: [UInt8], _ body: (InputFile, [UInt8]) throws -> Bool
    ) throws {
        var unread: [UInt8]? = bytes
        try unpack(ByteSource(name: file.name) { unread.take() ?? [] }.decompressed(), file, body)
    }

    private mutating func unpack(
        _ source: ByteSource, _ file: InputFile, _ body: (InputFile, [UInt8]) throws -> Bool
    ) throws {
        let start = try source.peek(TarArchive.blockBytes)
        if TarArchive.isHeader(start) {
            return file.isNamed ? try unpack(archive: source, body) : skipped.add(.archive)
        }
        if let format = Self.otherFormats.first(where: { start.starts(with: $0.magic) }) {
            guard file.isNamed else { return skipped.add(.foreign) }
            throw InputError("\(file.name) \(format.problem)")
        }
        let isRead: Bool = try file.isNamed || ManifestReader.mayHaveObjects(head: source.peek(Self.headBytes))
        let isText: Bool =
            isRead
            ? !Frames.isBinary(start) : [".yaml", ".yml", ".json"].contains(where: file.name.lowercased().hasSuffix)
        if isText, Documents.utf8(start).prefix(4).contains(0) {
            throw InputError("\(file.name) has null bytes: save it as UTF-8")
        }
        guard isRead, try body(file, source.rest(upTo: bytesMax)) else { return skipped.add(.foreign) }
    }

    private mutating func unpack(archive source: ByteSource, _ body: (InputFile, [UInt8]) throws -> Bool) throws {
        let archive = TarArchive(source)
        var readCount: Int = 0
        while let (path, member) = try archive.next() {
            let isHidden = path.hasPrefix(".") || path.contains("/.")
            // Templates and patches look like objects.
            let sources = ["/Chart.yaml", "/kustomization.yaml", "/kustomization.yml", "/Kustomization"]
            if purpose != .dump, !isHidden, sources.contains(where: member.name.hasSuffix) {
                throw InputError("\(member.name) cannot be rendered in an archive: unpack it first")
            }
            let reason: SkippedFiles.Reason? =
                expectsManifests
                ? Self.reasonToSkip(manifestMember: path) : isHidden ? .hidden : reasonToSkip(fileNamed: path)
            if let reason {
                skipped.add(reason)
                continue
            }
            let content = try member.decompressed()
            try unpack(content, InputFile(content.name, isNamed: expectsManifests), body)
            readCount += content.fetchedCount
            guard readCount <= bytesMax else {
                throw InputError("\(source.name) has more than \(bytesMax >> 20) MiB to read: unpack it first")
            }
        }
    }

    func reasonToSkip(fileNamed name: String) -> SkippedFiles.Reason? {
        let name = name.lowercased()
        if [".tar", ".tgz", ".tar.gz"].contains(where: name.hasSuffix) { return .archive }
        // The lines of an audit log have an apiVersion and a kind.
        guard !name.hasSuffix(".log.gz"), let dot = name.lastIndex(of: ".") else { return .foreign }
        return extensions.contains(String(name[dot...].dropFirst())) ? nil : .foreign
    }
}
