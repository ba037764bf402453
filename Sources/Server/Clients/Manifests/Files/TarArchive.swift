/// Reads the regular files of a tar archive in the V7, ustar, pax or GNU format, in one pass. Writes nothing to disk.
final class TarArchive {
    static let blockBytes: Int = 512
    /// Of a long name, or of the pax records of a member.
    private static let extensionBytesMax: Int = 1 << 20
    private static let membersMax: Int = 1_000_000

    private let source: ByteSource
    private var memberCount: Int = 0
    /// Of the current member.
    private var unreadCount: Int = 0
    private var paddingCount: Int = 0

    init(_ source: ByteSource) { self.source = source }

    /// Whether a block has the checksum of a header.
    static func isHeader(_ block: [UInt8]) -> Bool {
        guard block.count == blockBytes else { return false }
        let checksum: Range<Int> = 148..<156
        return number(block[checksum]) == block.indices.reduce(0) { $0 + (checksum ~= $1 ? 0x20 : Int(block[$1])) }
    }

    /// Returns the next file, whose content is valid until the next call.
    func next() throws(InputError) -> (path: String, content: ByteSource)? {
        var longPath: String?
        while let header = try nextHeader() {
            switch header[156] {
            case UInt8(ascii: "L"): longPath = Self.text(try extensionData()[...])
            case UInt8(ascii: "x"): longPath = Self.path(inRecords: try extensionData()) ?? longPath
            case 0, UInt8(ascii: "0"), UInt8(ascii: "7"):
                // GNU's format has times in place of the prefix.
                let prefix = header[257...].starts(with: "ustar\0".utf8) ? Self.text(header[345..<500]) : ""
                let path = (longPath ?? "\(prefix)/\(Self.text(header[..<100]))").split(separator: "/")
                    .filter { $0 != "." && $0 != ".." }.joined(separator: "/")
                return (path, ByteSource(name: "\(source.name)/\(path)", piece))
            default: longPath = nil
            }
        }
        // The checksum of a gzip stream is at its end.
        while case let rest = try source.piece(), !rest.isEmpty {
            guard rest.allSatisfy({ $0 == 0 }) else { throw damage }
        }
        return nil
    }

    private var damage: InputError {
        InputError("\(source.name): the tar archive is damaged or cut off: copy the file again")
    }

    private func nextHeader() throws(InputError) -> [UInt8]? {
        unreadCount += paddingCount
        while unreadCount > 0 { _ = try piece() }
        let header = try source.read(Self.blockBytes)
        if header.count == Self.blockBytes, header.allSatisfy({ $0 == 0 }) { return nil }
        guard Self.isHeader(header), let size = Self.number(header[124..<136]) else { throw damage }
        memberCount += 1
        guard memberCount <= Self.membersMax else {
            throw InputError("\(source.name) has more than \(Self.membersMax) members: unpack it first")
        }
        unreadCount = size
        paddingCount = (Self.blockBytes - size % Self.blockBytes) % Self.blockBytes
        return header
    }

    private func piece() throws(InputError) -> [UInt8] {
        guard unreadCount > 0 else { return [] }
        let piece = try source.piece(upTo: unreadCount)
        guard !piece.isEmpty else { throw damage }
        unreadCount -= piece.count
        return piece
    }

    private func extensionData() throws(InputError) -> [UInt8] {
        guard unreadCount <= Self.extensionBytesMax else { throw damage }
        return try ByteSource(name: source.name, piece).rest(upTo: Self.extensionBytesMax)
    }

    /// A record is `LENGTH KEY=VALUE` and a line feed.
    private static func path(inRecords records: [UInt8]) -> String? {
        var rest = records[...]
        while let space = rest.firstIndex(of: 0x20), let length = Int(text(rest[..<space])),
            length > space - rest.startIndex + 1, length <= rest.count
        {
            let record = rest.prefix(length).dropLast()[(space + 1)...]
            if record.starts(with: "path=".utf8) { return text(record.dropFirst("path=".count)) }
            rest = rest.dropFirst(length)
        }
        return nil
    }

    private static func text(_ field: ArraySlice<UInt8>) -> String {
        String(decoding: field.prefix { $0 != 0 }, as: UTF8.self)
    }

    /// Reads at most twelve octal digits.
    private static func number(_ field: ArraySlice<UInt8>) -> Int? {
        UInt(text(field.drop { $0 == 0x20 }.prefix { $0 != 0x20 }), radix: 8).map { Int($0) }
    }
}
