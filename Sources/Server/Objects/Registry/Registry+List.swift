import APIErrors
import Encodings
import PKI
import Store
import StoreCore
import Synchronization
import Wire

extension Registry {
    /// Returns a list of any kind. Has the objects converted first if their kind has a webhook for that.
    func listConverted(_ operation: Operation) async throws(APIError) -> ListResult {
        let list = try list(operation)
        guard let kind = operation.definition?.custom, kind.webhook != nil else { return list }
        return try await converted(list, to: operation.type, of: kind)
    }

    /// Returns a list of a kind without a conversion webhook. One of another kind has only ``ListResult/candidates``.
    func list(_ operation: Operation) throws(APIError) -> ListResult {
        rehearsal?.refuse()
        let parameters = operation.list
        let selection = try Selection(operation)
        let prefix = layout.collection(
            operation.type, operation.resource, namespace: operation.namespace)
        var range = KeyRange.prefix(prefix)
        if let name = selection.onlyName, operation.namespace != nil || !operation.resource.isNamespaced {
            range = .key(key(operation, name: name))
        }
        var at = try revision(of: parameters)
        var token: ContinueToken?
        if !parameters.continueToken.isEmpty {
            let given = try ContinueToken(parameters.continueToken)
            range = KeyRange(from: prefix + given.start, to: range.end)
            if let revision = given.revision { at = revision }
            token = given
        }
        let revision = at
        let isBatch = if case .batch = storage { true } else { false }
        let filter = ListFilter(selection, type: operation.type, summaries: isBatch ? nil : summaries)
        do throws(APIError) {
            let list = try ListResult(
                source(of: operation, selection, below: prefix, at: revision), hub.readability, type: operation.type,
                range: range,
                at: revision,
                filter: filter, limit: parameters.limit, conversion: operation.conversion,
                definition: operation.definition
            ) { lastKey in
                ContinueToken(revision: revision, start: Array(lastKey.dropFirst(prefix.count)) + [0]).text
            }
            // An object that cannot be read is an error, which has to come before the response begins.
            if try hasRemovedVersions(operation) || hub.mayHaveUnreadable(below: prefix) {
                var pages = list.candidates
                while try pages.next({ _, _ in }) {}
            }
            return list
        } catch  where error.reason == .expired {
            guard let token else { throw error }
            throw .expiredContinueToken(
                goingOnWith: ContinueToken(revision: nil, start: token.start).text)
        }
    }

    /// - Complexity: Reads all objects of a custom kind, once for each generation of its definition.
    private func hasRemovedVersions(_ operation: Operation) throws(APIError) -> Bool {
        // Other lists are converted before their response begins.
        guard let kind = operation.definition?.custom, kind.webhook == nil else { return false }
        if let known = kind.hasRemovedVersions.withLock({ $0 }) { return known }
        var isFound: Bool = false
        var next: KeyRange? = hub.range(of: operation.type, namespace: nil)
        while let range = next, !isFound {
            var last: [UInt8] = []
            do throws(StoreError) {
                let page = try hub.store.withRange(range, limit: ListResult.pageObjects) { key, value, _ in
                    last = key.array
                    if kind.isOfRemovedVersion(value) { isFound = true }
                }
                next = page.hasMore ? KeyRange(from: last + [0], to: range.end) : nil
            } catch { throw APIError(store: error) }
        }
        kind.hasRemovedVersions.withLock { [isFound] in $0 = isFound }
        return isFound
    }

    /// Returns the revision of a list: the current one, unless the client requests an exact one.
    private func revision(of parameters: ListParameters) throws(APIError) -> Revision {
        let now = storage.revision
        guard let asked = try Self.revision(parameters.resourceVersion) else { return now }
        if asked > now { throw .futureResourceVersion(asked.number, current: now.number) }
        let isExact =
            parameters.resourceVersionMatch == "Exact"
            || (parameters.limit > 0 && parameters.resourceVersionMatch.isEmpty && asked != .none)
        return isExact ? asked : now
    }

    /// Returns the revision of a resourceVersion; nil for the empty one.
    static func revision(_ text: String) throws(APIError) -> Revision? {
        guard !text.isEmpty else { return nil }
        guard let number = UInt64(text), number <= Int64.max else {
            throw .badRequest(
                "invalid resource version: resourceVersion: Invalid value: \"\(text)\": "
                    + "strconv.ParseUint: parsing \"\(text)\": invalid syntax")
        }
        return Revision(Int64(number))
    }
}

/// The position in a list: where its rest begins, and the revision. Opaque to clients.
///
/// It has the form of kube-apiserver's tokens, so that each server of a cluster goes on with the lists of the others.
///
/// - Source: staging/src/k8s.io/apiserver/pkg/storage/continue.go.
struct ContinueToken {
    /// Nil for the newest revision, if the list's first revision is compacted.
    let revision: Revision?
    /// The first key that can follow, without the collection's prefix.
    let start: [UInt8]

    init(revision: Revision?, start: [UInt8]) {
        self.revision = revision
        self.start = start
    }

    private static let newest: Int64 = -1
    private static let form = "meta.k8s.io/v1"

    var text: String {
        var fields = ValueMap()
        fields["v"] = .string(Self.form)
        fields["rv"] = .int(revision?.number ?? Self.newest)
        fields["start"] = .string("/" + String(decoding: start, as: UTF8.self))
        return Base64.encodeForURL(Value.map(fields).json)
    }

    /// - Throws: 400 for an invalid token.
    init(_ text: String) throws(APIError) {
        guard let bytes = Base64.decodeFromURL(text), case .map(let fields)? = try? Value(json: bytes),
            fields["v"] == .string(Self.form), case .int(let number)? = fields["rv"],
            number > 0 || number == Self.newest, case .string(let path)? = fields["start"]
        else {
            throw .badRequest(
                "continue key is not valid: incorrect encoded start resourceVersion (version meta.k8s.io/v1)")
        }
        revision = number == Self.newest ? nil : Revision(number)
        // The slash is missing in some tokens.
        start = Array(path.utf8.drop { $0 == UInt8(ascii: "/") })
    }
}
