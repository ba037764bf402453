public import APIErrors
import StoreCore
public import Wire

/// The result of a list: which objects, at which revision. It is read in pages, so that neither its length nor the size
/// of its objects affects memory use.
///
/// Whoever reads it gets only selected objects, in the requested version.
public struct ListResult: Sendable {
    /// The type of the objects in the response.
    public let type: MessageType
    private let storedType: MessageType
    private let conversion: Conversion?
    private let kind: CustomKind?
    /// Objects that a webhook has converted.
    var converted: ConvertedObjects.Results = [:]
    /// False if the reader uses only an object's metadata and its row in a table. It may then get a summary instead.
    package var needsContent: Bool = true
    /// The kind in the response.
    package let listKind: String
    /// The revision at which all pages are read.
    public let revision: Revision
    var selection: Selection { filter.selection }
    fileprivate var filter: ListFilter
    /// The token for the objects after the limit; nil if there are none.
    public let continueToken: String?
    /// The number of objects after the limit, if it is known.
    public let remainingCount: Int?
    /// Held as long as the list is read; nil if the response has it.
    package var slot: (any RequestSlot)?
    private var source: ListSource
    /// Spares the list the decoding of objects that are known to be valid.
    private let readability: Readability
    private let range: KeyRange

    /// The most objects in a page.
    static let pageObjects = 256
    /// The size of the stored objects at which a page ends. It has at least one object.
    package static let pageBytes = 128 * 1024

    /// - Parameter limit: 0 for no limit.
    /// - Throws: 410 if `revision` is compacted, before the response begins.
    init(
        _ source: ListSource, _ readability: Readability, type: MessageType, range: KeyRange,
        at revision: Revision, filter: ListFilter, limit: Int, conversion: Conversion?,
        definition: ResourceDefinition?, token: (_ lastKey: [UInt8]) -> String
    ) throws(APIError) {
        self.source = source
        self.readability = readability
        self.type = conversion?.served ?? type
        storedType = type
        self.conversion = conversion
        kind = definition?.custom
        listKind = conversion == nil ? definition?.listKind ?? "\(type.kind)List" : "\(self.type.kind)List"
        self.revision = revision
        self.filter = filter
        guard revision >= source.storage.compactedRevision else { throw .expiredList }
        guard limit > 0 else {
            (self.range, continueToken, remainingCount) = (range, nil, nil)
            return
        }
        let cut = try ListCut(source, readability, type: type, range: range, at: revision, filter: filter, limit: limit)
        if let names = cut.selectedNames { self.source.names = names }
        guard let lastKey = cut.lastKey, let rest = cut.rest else {
            (self.range, continueToken, remainingCount) = (range, nil, nil)
            return
        }
        self.range = KeyRange(from: range.start, to: lastKey + [0])
        continueToken = token(lastKey)
        guard filter.selection.isEverything else {
            remainingCount = nil
            return
        }
        do throws(StoreError) { remainingCount = try source.storage.count(rest, at: revision) } catch {
            throw APIError(store: error)
        }
    }

    /// An iterator over the pages, from the beginning.
    public var pages: Pages { Pages(list: self, rest: range, needsConversion: false) }

    /// As ``pages``, for the caller that has a webhook convert the objects. Those that it has to convert are as they are
    /// stored, and selected by their labels only.
    var candidates: Pages { Pages(list: self, rest: range, needsConversion: true) }

    /// An iterator over the pages of a list.
    public struct Pages: Sendable {
        fileprivate var list: ListResult
        /// The range that is not read yet.
        fileprivate var rest: KeyRange?
        /// Whether the caller has objects converted by a webhook.
        fileprivate let needsConversion: Bool
        /// How many keys to look up for the next page. Follows the page before, since large objects end a page early.
        fileprivate var limit: Int = ListResult.pageObjects

        /// The revision at which all pages are read.
        var revision: Revision { list.revision }

        /// The same pages, for a reader that only adds up the objects' sizes.
        package var forSizes: Pages {
            var pages = self
            pages.list.filter.needsSizes = true
            return pages
        }

        /// Calls `body` with the bytes of each object in the next page, in key order. Returns false at the end.
        ///
        /// - Parameter skips: Gets an object's size in a protobuf list if that is known without reading the object.
        package mutating func next(
            unless skips: (_ itemBytes: Int) -> Bool, _ visit: (RawSpan, Revision) throws(APIError) -> Void
        ) throws(APIError) -> Bool {
            guard let page = rest else { return false }
            rest = try list.visitPage(page, limit: &limit, needsConversion: needsConversion, unless: skips, visit)
            return true
        }

        package mutating func next(_ visit: (RawSpan, Revision) throws(APIError) -> Void) throws(APIError) -> Bool {
            try next(unless: { _ in false }, visit)
        }

        /// Returns the objects of the next page, which may be empty; nil at the end.
        public mutating func nextObjects() throws(APIError) -> [EncodedObject]? {
            var objects: [EncodedObject] = []
            let isThere = try next { [list] bytes, revision in objects.append(list.object(bytes, revision)) }
            return isThere ? objects : nil
        }
    }

    /// Copies an object of a page.
    package func object(_ bytes: RawSpan, _ revision: Revision) -> EncodedObject {
        var object = EncodedObject(type: type, bytes: bytes.array, revision: revision)
        if case .store = source.storage, conversion == nil {
            object.isCanonical = readability.isCanonical(bytes, as: type, revision, readAt: self.revision)
        }
        return object
    }

    /// Calls `body` with every object of the list.
    public func forEachObject(
        _ body: (EncodedObject) throws(APIError) -> Void
    ) throws(APIError) {
        var pages = pages
        while let objects = try pages.nextObjects() {
            for object in objects { try body(object) }
        }
    }

    /// Converts a custom object to the served version; nil if the stored bytes can be returned.
    ///
    /// - Throws: 500 for an object that a webhook has to convert and has not.
    private func shown(_ value: RawSpan, _ needsConversion: Bool) throws(APIError) -> [UInt8]? {
        guard let kind, !kind.isStored(value, as: type) else { return nil }
        guard kind.webhook != nil else { return try kind.converted(stored: value, to: type) }
        if needsConversion { return nil }
        guard let converted = converted[ConvertedObjects.Key(value, as: type, of: kind)] else {
            throw .internalError("a stored \(type.kind) was not converted to \(type.apiVersion)")
        }
        return converted
    }

    /// Returns the range after the page, nil at the end.
    fileprivate func visitPage(
        _ page: KeyRange, limit: inout Int, needsConversion: Bool, unless skips: (Int) -> Bool,
        _ visit: (RawSpan, Revision) throws(APIError) -> Void
    ) throws(APIError) -> KeyRange? {
        var lastKey: [UInt8] = []
        var (visited, bytes) = (0, 0)
        var failure: APIError?
        let hasMore: Bool
        let objectsMax: Int = limit
        let usesSummaries = filter.usesSummaries(needsContent: needsContent)
        /// Returns whether the page continues.
        func count(_ key: RawSpan, bytes size: Int) -> Bool {
            visited += 1
            bytes += size
            let isLast = visited == objectsMax || bytes >= Self.pageBytes
            if isLast { lastKey = key.array }
            return !isLast
        }
        do throws(StoreError) {
            hasMore = try source.page(of: page, at: revision, limit: objectsMax) { key, revision, storedBytes in
                guard usesSummaries else { return nil }
                switch filter.verdict(on: key, revision, storedBytes: storedBytes, needsContent: needsContent) {
                case nil: return nil
                case .unselected: return count(key, bytes: 0)
                case .sized(let itemBytes): return skips(itemBytes) ? count(key, bytes: 0) : nil
                case .summary(let summary):
                    // The array outlives the span, which ends with this statement.
                    do throws(APIError) { try visit(unsafe summary.span.bytes, revision) } catch {
                        failure = error
                        return false
                    }
                    return count(key, bytes: summary.count)
                }
            } _: { key, value, revision in
                do throws(APIError) {
                    if let problem = readability.problem(of: value, as: storedType, revision) {
                        throw problem.error(key: key.array, revision: revision)
                    }
                    if filter.matches(value, at: key, revision, needsContent: needsContent) {
                        try show(value, revision, needsConversion, visit)
                    }
                } catch {
                    failure = error
                    return false
                }
                return count(key, bytes: value.byteCount)
            }
        } catch { throw APIError(store: error) }
        if let failure { throw failure }
        limit = min(visited * Self.pageBytes / max(bytes, 1) + 1, Self.pageObjects)
        return hasMore ? KeyRange(from: lastKey + [0], to: page.end) : nil
    }

    /// Calls `visit` with a selected object in the requested version, unless that version is not selected.
    private func show(
        _ value: RawSpan, _ revision: Revision, _ needsConversion: Bool,
        _ visit: (RawSpan, Revision) throws(APIError) -> Void
    ) throws(APIError) {
        if let shown = try shown(value, needsConversion) {
            // The array outlives the span, which ends with this block.
            let bytes = unsafe shown.span.bytes
            guard kind?.webhook == nil || selection.matches(bytes, type: type) else { return }
            return try visit(bytes, revision)
        }
        guard let conversion else { return try visit(value, revision) }
        let seen = try conversion.served(EncodedObject(type: storedType, bytes: value.array, revision: revision))
        // The array outlives the span, which ends with this block.
        try visit(unsafe seen.bytes.span.bytes, revision)
    }
}
