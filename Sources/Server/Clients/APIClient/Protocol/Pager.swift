public import APIErrors

/// Reads a list in pages, as client-go's pager does.
public struct Pager<Item: Sendable>: Sendable {
    public typealias Page = (items: [Item], continuation: String?)

    private let fetch: @Sendable (ListOptions) async throws(APIError) -> Page
    /// Nil after the last page.
    private var options: ListOptions?

    init(_ selection: Selection, fetch: @escaping @Sendable (ListOptions) async throws(APIError) -> Page) {
        self.fetch = fetch
        options = ListOptions(selection: selection, limit: 500)
    }

    /// Returns the items of the next page; nil after the last one.
    ///
    /// - Throws: Also 410 if the revision of the first page has been compacted.
    public mutating func next() async throws(APIError) -> [Item]? {
        guard let current = options else { return nil }
        let page = try await fetch(current)
        if let token = page.continuation { options?.continuation = token } else { options = nil }
        return page.items
    }

    /// Returns all items of one revision. If that is compacted between two pages, lists again without pages.
    ///
    /// - Parameter progress: Called after each page, with the number of items so far.
    public func all(progress: (Int) -> Void = { _ in }) async throws(APIError) -> [Item] {
        var pager = self
        var items: [Item] = []
        do {
            while let page = try await pager.next() {
                items += page
                progress(items.count)
            }
            return items
        } catch {
            guard error.isExpired, let options = pager.options, options.continuation != nil else { throw error }
            return try await fetch(ListOptions(selection: options.selection)).items
        }
    }
}

extension Pager<StoredObject> {
    public init(_ address: ResourceAddress, _ selection: Selection = Selection(), of client: any APIClient) {
        self.init(selection) { (options) throws(APIError) in
            let list = try await client.list(address, options)
            return (list.items, list.continuation)
        }
    }
}
