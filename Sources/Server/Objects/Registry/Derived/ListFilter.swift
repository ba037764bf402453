import Kubernetes
import StoreCore
import Wire

/// Selects the objects of a list, from their summaries where it can.
struct ListFilter: Sendable {
    /// What is known about a version that has not been read.
    enum Verdict {
        case unselected
        /// It is selected, and the list needs no more than these bytes.
        case summary([UInt8])
        /// It is selected, and takes so many bytes in a protobuf list.
        case sized(Int)
    }

    private enum Method {
        case reading
        case secrets(VersionCache<SecretSummary>)
        case fields(VersionCache<[String]>, variant: [UInt8])
    }

    let selection: Selection
    /// Whether the reader adds up the sizes of the objects before it reads them.
    var needsSizes: Bool = false
    private let type: MessageType
    private let method: Method

    /// - Parameters:
    ///   - type: The stored type.
    ///   - summaries: Nil for the objects of a batch.
    init(_ selection: Selection, type: MessageType, summaries: Summaries?) {
        self.selection = selection
        self.type = type
        if let summaries, type === CoreV1.Secret.messageType {
            method = .secrets(summaries.secrets)
        } else if let summaries, selection.needsTree, selection.onlyName == nil, selection.onlyNode ?? "" == "" {
            // A list by name or node reads few objects, and would only displace the summaries of other lists.
            method = .fields(summaries.fields, variant: selection.fieldsVariant)
        } else {
            method = .reading
        }
    }

    /// Whether ``verdict(on:_:storedBytes:needsContent:)`` can return any.
    ///
    /// - Parameter needsContent: Whether the list shows more of an object than its metadata and its row in a table.
    func usesSummaries(needsContent: Bool) -> Bool {
        switch method {
        case .reading: false
        case .secrets: !needsContent || (needsSizes || !selection.isEverything) && selection.onlyName == nil
        case .fields: true
        }
    }

    /// Returns nil if nothing is known about the version.
    func verdict(on key: RawSpan, _ revision: Revision, storedBytes: Int, needsContent: Bool) -> Verdict? {
        guard isSummarized(byteCount: storedBytes) else { return nil }
        switch method {
        case .reading: return nil
        case .secrets(let cache):
            guard let summary = cache.value(at: key.array, revision), let bytes = summary.bytes else { return nil }
            guard bytes.withRawSpan({ selection.matches($0, type: type) }) else { return .unselected }
            return needsContent ? summary.itemBytes.map(Verdict.sized) : .summary(bytes)
        case .fields(let cache, let variant):
            guard let values = cache.value(at: key.array, revision, variant: variant) else { return nil }
            return selection.matches(fieldValues: values) ? nil : .unselected
        }
    }

    /// Whether a version is selected. Summarizes it for later lists, which then skip it, so it must be readable.
    func matches(_ value: RawSpan, at key: RawSpan, _ revision: Revision, needsContent: Bool) -> Bool {
        guard usesSummaries(needsContent: needsContent), isSummarized(byteCount: value.byteCount) else {
            return selection.matches(value, type: type)
        }
        let key = key.array
        switch method {
        case .reading: break
        case .secrets(let cache):
            guard cache.value(at: key, revision) == nil else { break }
            let summary = SecretSummary(of: value, revision)
            cache.insert(summary, at: key, revision, bytes: summary.bytes?.capacity ?? 0)
        case .fields(let cache, let variant):
            guard selection.labels.matches(object: value) else { return false }
            if let values = cache.value(at: key, revision, variant: variant) {
                return selection.matches(fieldValues: values)
            }
            guard let values = selection.fieldValues(of: value, type: type) else { break }
            cache.insert(values, at: key, revision, variant: variant, bytes: values.reduce(32) { $0 + $1.heapBytes })
            return selection.matches(fieldValues: values)
        }
        return selection.matches(value, type: type)
    }

    private func isSummarized(byteCount: Int) -> Bool { type.isCustom || byteCount >= Summaries.largeBytesMin }
}

extension String {
    /// The memory of a string in a collection, at most.
    var heapBytes: Int { utf8.count + 48 }
}
