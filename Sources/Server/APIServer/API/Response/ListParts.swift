import APIErrors
import Kubernetes
import Registry
import StoreCore
import Tables
import Wire

/// A list that is encoded part by part.
protocol ListParts: Sendable {
    var isComplete: Bool { get }

    /// Returns the next part: ``ResponseEncoder/chunkBytes`` and up to a page more, or the rest.
    mutating func next() throws(APIError) -> [UInt8]
}

/// Copies the objects from the store's log straight into the parts, since they need no conversion.
struct ProtobufListParts: ListParts {
    private static let partBytesMax: Int = ResponseEncoder.chunkBytes + ListResult.pageBytes + 16 * 1024

    private let list: ListResult
    /// The version of a list of only metadata; nil for whole objects.
    private let metaVersion: String?
    private var pages: ListResult.Pages
    private var hasBegun: Bool = false
    private(set) var isComplete: Bool = false

    init(_ list: ListResult, metaVersion: String?) {
        self.list = list
        self.metaVersion = metaVersion
        pages = list.pages
    }

    mutating func next() throws(APIError) -> [UInt8] {
        var part: [UInt8] = []
        var writer: ByteWriter = ByteWriter(capacity: 256)
        // Most lists are short.
        part.reserveCapacity(hasBegun ? Self.partBytesMax : 16 * 1024)
        try appendItems(to: &part, &writer)
        if !hasBegun {
            // The length precedes the items, so the pages after the first part are read twice.
            writer.beginProtobufList(
                apiVersion: metaVersion ?? list.type.apiVersion,
                kind: metaVersion == nil ? list.listKind : "PartialObjectMetadataList", list.metadata,
                itemBytes: try part.count + bytesLeft())
            part.insert(contentsOf: writer.array(), at: 0)
            writer.removeAll()
            hasBegun = true
        }
        if isComplete { writer.endProtobufList() }
        writer.withBytes { part.append(bytes: $0) }
        return part
    }

    /// - Parameter writer: Is empty before and after the call.
    private mutating func appendItems(to part: inout [UInt8], _ writer: inout ByteWriter) throws(APIError) {
        let type: MessageType = list.type
        let isMetadata: Bool = metaVersion != nil
        while part.count < ResponseEncoder.chunkBytes, !isComplete {
            isComplete = try !pages.next { (object, revision) throws(APIError) in
                let bytes = object.extracting(first: try Self.sentCount(of: object, type, isMetadata: isMetadata))
                let rest: Int
                do throws(ProtobufError) {
                    rest = try writer.appendHead(ofListItem: bytes, resourceVersion: revision.number)
                } catch { throw .damaged(type, error) }
                if part.count + writer.count + bytes.byteCount > part.capacity, part.capacity < Self.partBytesMax {
                    part.reserveCapacity(Self.partBytesMax)
                }
                writer.withBytes { part.append(bytes: $0) }
                writer.removeAll()
                part.append(bytes: bytes.extracting(droppingFirst: rest))
            }
        }
    }

    /// The number of an object's bytes that are sent. Up to the end of its metadata, they are a PartialObjectMetadata.
    private static func sentCount(of object: RawSpan, _ type: MessageType, isMetadata: Bool) throws(APIError) -> Int {
        guard isMetadata else { return object.byteCount }
        do { return try ByteWriter.endOfMetadata(in: object) } catch { throw .damaged(type, error) }
    }

    /// The encoded size of the items that are not in a part yet.
    private func bytesLeft() throws(APIError) -> Int {
        var count: Int = 0
        var pages: ListResult.Pages = pages.forSizes
        let isMetadata: Bool = metaVersion != nil
        func addKnown(_ itemBytes: Int) -> Bool {
            if !isMetadata { count += itemBytes }
            return !isMetadata
        }
        func add(_ object: RawSpan, _ revision: Revision) throws(APIError) {
            let bytes = object.extracting(first: try Self.sentCount(of: object, list.type, isMetadata: isMetadata))
            do throws(ProtobufError) {
                count += try ByteWriter.listItemSize(bytes, resourceVersion: revision.number)
            } catch { throw .damaged(list.type, error) }
        }
        while try pages.next(unless: addKnown, add) {}
        return count
    }
}

extension [UInt8] {
    fileprivate mutating func append(bytes: RawSpan) { unsafe bytes.withUnsafeBytes { unsafe append(contentsOf: $0) } }
}

struct JSONListParts: ListParts {
    enum Format: Sendable {
        case objects
        /// Unlike in other lists, each item has its kind.
        case metadata(apiVersion: String)
        case table
    }

    private let list: ListResult
    private let format: Format
    /// For the format ``Format/table``.
    private var table: TableWriter?
    private var pages: ListResult.Pages
    private var hasBegun = false
    private var hasItems = false
    private(set) var isComplete = false

    init(_ list: ListResult, _ format: Format, _ table: TableWriter? = nil) {
        (self.list, self.format, self.table) = (list, format, table)
        pages = list.pages
    }

    mutating func next() throws(APIError) -> [UInt8] {
        // Most lists are short. A writer that grows copies what it has.
        var writer = ByteWriter(capacity: hasBegun ? 4 * ResponseEncoder.chunkBytes : 16 * 1024)
        if !hasBegun { begin(&writer) }
        hasBegun = true
        try appendItems(to: &writer)
        if isComplete { end(&writer) }
        return writer.array()
    }

    /// The key of the list's items.
    var itemsKey: String { table == nil ? "items" : "rows" }

    /// Returns the list without its items.
    func empty() -> [UInt8] {
        var writer = ByteWriter()
        begin(&writer)
        end(&writer)
        return writer.array()
    }

    /// Appends the items of the next part. A comma precedes each item except the first of the list.
    mutating func appendItems(to writer: inout ByteWriter) throws(APIError) {
        var transcoder = Transcoder()
        var pages = pages
        while writer.count < ResponseEncoder.chunkBytes, !isComplete {
            isComplete = try !pages.next { (bytes, revision) throws(APIError) in
                try add(bytes, revision, &transcoder, &writer)
            }
        }
        self.pages = pages
    }

    private func begin(_ writer: inout ByteWriter) {
        switch format {
        case .objects:
            writer.beginJSONList(apiVersion: list.type.apiVersion, kind: list.listKind, list.metadata)
        case .metadata(let apiVersion):
            var metadata = list.metadata
            metadata.showsEnd = false
            writer.beginJSONList(apiVersion: apiVersion, kind: "PartialObjectMetadataList", metadata)
        case .table: table?.begin(list: MetaV1.ListMeta(list), into: &writer)
        }
    }

    private mutating func add(
        _ bytes: RawSpan, _ revision: Revision, _ transcoder: inout Transcoder, _ writer: inout ByteWriter
    ) throws(APIError) {
        switch format {
        case .objects, .metadata:
            if hasItems { writer.append(UInt8(ascii: ",")) }
            hasItems = true
        case .table: break
        }
        do throws(ProtobufError) {
            switch format {
            case .objects:
                return try transcoder.transcode(
                    protobuf: bytes, as: list.type, resourceVersion: revision.number, withKind: false, into: &writer)
            case .metadata, .table: break
            }
        } catch { throw .damaged(list.type, error) }
        let object = list.object(bytes, revision)
        if case .metadata(let apiVersion) = format {
            ObjectCodec.encode(try PartialMetadata.of(object), .json, apiVersion: apiVersion, into: &writer)
        } else {
            table?.write(try object.tree(), into: &writer)
        }
    }

    private func end(_ writer: inout ByteWriter) {
        switch format {
        case .objects, .metadata: writer.endJSONList()
        case .table: table?.end(into: &writer)
        }
        writer.append(UInt8(ascii: "\n"))
    }
}
