import Glibc
import Posix
import Transport

/// Bytes that are read once, in pieces: a file, its decompressed content, or a member of an archive.
final class ByteSource {
    /// Returns no bytes at the end.
    typealias Producer = () throws(InputError) -> [UInt8]

    private static let pieceBytes: Int = 65_536
    /// Dumps and logs compress by factors up to about 100, and zeros by 1,000.
    private static let expansionMax: Int = 200
    /// Content up to this size may have any compression ratio.
    private static let expandedBytesFree: Int = 256 << 20

    let name: String
    /// The number of bytes that were fetched, including those that were only peeked at.
    private(set) var fetchedCount: Int = 0
    private let produce: Producer
    private var buffer: ArraySlice<UInt8> = []
    private var hasEnded: Bool = false
    /// 0 if the size is unknown.
    private let expectedCount: Int

    init(name: String, expectedCount: Int = 0, _ produce: @escaping Producer) {
        self.name = name
        self.expectedCount = expectedCount
        self.produce = produce
    }

    /// The caller closes the descriptor.
    convenience init(name: String, descriptor: Int32) {
        var status = stat()
        let size: Int = unsafe fstat(descriptor, &status) == 0 ? status.st_size : 0
        self.init(name: name, expectedCount: size) { () throws(InputError) in
            do throws(FileError) { return try Files.piece(of: descriptor, name) } catch { throw InputError(error) }
        }
    }

    private func fetch() throws(InputError) -> [UInt8] {
        guard !hasEnded else { return [] }
        let piece = try produce()
        hasEnded = piece.isEmpty
        fetchedCount += piece.count
        return piece
    }

    /// Returns the next bytes without consuming them; fewer only at the end.
    func peek(_ count: Int) throws(InputError) -> [UInt8] {
        while buffer.count < count, !hasEnded { buffer += try fetch() }
        return Array(buffer.prefix(count))
    }

    /// Returns fewer bytes only at the end.
    func read(_ count: Int) throws(InputError) -> [UInt8] {
        let bytes = try peek(count)
        buffer = buffer.dropFirst(bytes.count)
        return bytes
    }

    /// Returns at least one byte before the end.
    func piece(upTo count: Int = pieceBytes) throws(InputError) -> [UInt8] {
        if buffer.isEmpty { buffer = try fetch()[...] }
        return try read(min(count, buffer.count))
    }

    func rest(upTo bytesMax: Int) throws(InputError) -> [UInt8] {
        let tooLarge = InputError("\(name) is larger than \(bytesMax >> 20) MiB: split it into several files")
        guard expectedCount <= bytesMax else { throw tooLarge }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(expectedCount)
        while case let piece = try piece(), !piece.isEmpty {
            guard bytes.count + piece.count <= bytesMax else { throw tooLarge }
            bytes += piece
        }
        return bytes
    }

    /// Returns the content of a gzip stream, and any other source as it is.
    func decompressed() throws(InputError) -> ByteSource {
        guard try peek(2) == [0x1f, 0x8b] else { return self }
        let inflater: Inflater
        do { inflater = try Inflater() } catch { throw InputError("\(name): zlib is out of memory") }
        let damage = InputError("\(name): the gzip stream is damaged or cut off: copy the file again")
        var input: ArraySlice<UInt8> = []
        var expandedCount: Int = 0
        return ByteSource(name: name) { [self] () throws(InputError) in
            guard expandedCount <= max(Self.expandedBytesFree, Self.expansionMax * fetchedCount) else {
                throw InputError("\(name) expands to more than \(Self.expansionMax) times its size: unpack it first")
            }
            while true {
                do {
                    if let piece = try inflater.next(from: &input) {
                        expandedCount += piece.count
                        return piece
                    }
                } catch { throw damage }
                input = try piece()[...]
                guard input.isEmpty else { continue }
                if inflater.isComplete { return [] }
                throw damage
            }
        }
    }
}
