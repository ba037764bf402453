import APIErrors
import StoreCore
import Wire

/// Where a list with a limit ends. A response begins with its continue token, so this is found before the pages are read.
struct ListCut {
    /// Twice kubectl's limit.
    private static let namesMax: Int = 1000
    /// Reading an object by its name takes as long as passing over so many in a range.
    private static let lookUpCost: Int = 4

    /// The key of the last object within the limit.
    private(set) var lastKey: [UInt8]?
    /// The range of the remaining objects; nil if there are none.
    private(set) var rest: KeyRange?
    /// As ``ListSource/names``; nil if the pages have to search the range again.
    private(set) var selectedNames: [[UInt8]]?

    init(
        _ source: ListSource, _ readability: Readability, type: MessageType, range: KeyRange, at revision: Revision,
        filter: ListFilter, limit: Int
    ) throws(APIError) {
        let isEverything: Bool = filter.selection.isEverything
        let usesSummaries: Bool = filter.usesSummaries(needsContent: false)
        let pageObjects: Int = isEverything ? limit : ListResult.pageObjects
        var names: [[UInt8]]? = isEverything ? nil : []
        var lastSelected: [UInt8]?
        var lastOfPage: [UInt8] = []
        var seenCount: Int = 0
        var selectedCount: Int = 0
        /// Returns whether the search continues.
        func count(_ key: RawSpan, isSelected: Bool) -> Bool {
            seenCount += 1
            if seenCount.isMultiple(of: pageObjects) { lastOfPage = key.array }
            guard isSelected else { return true }
            selectedCount += 1
            guard selectedCount <= limit else { return false }
            lastSelected = key.array
            if selectedCount > Self.namesMax { names = nil }
            names?.append(key.extracting(droppingFirst: source.prefix.count).array)
            return true
        }
        func preview(_ key: RawSpan, _ revision: Revision, _ storedBytes: Int) -> Bool? {
            if isEverything { return count(key, isSelected: true) }
            guard usesSummaries else { return nil }
            switch filter.verdict(on: key, revision, storedBytes: storedBytes, needsContent: false) {
            case nil: return nil
            case .unselected: return count(key, isSelected: false)
            case .summary, .sized: return count(key, isSelected: true)
            }
        }
        func visit(_ key: RawSpan, _ value: RawSpan, _ revision: Revision) -> Bool {
            guard names != nil, readability.problem(of: value, as: type, revision) == nil else {
                // The pages report an object that cannot be read, whether it is selected or not.
                names = nil
                return count(key, isSelected: filter.selection.matches(value, type: type))
            }
            return count(key, isSelected: filter.matches(value, at: key, revision, needsContent: false))
        }
        var next: KeyRange = range
        do throws(StoreError) {
            while true {
                let hasMore = try source.page(of: next, at: revision, limit: pageObjects, previewing: preview, visit)
                if isEverything ? hasMore : selectedCount > limit, let lastSelected {
                    rest = KeyRange(from: lastSelected + [0], to: range.end)
                }
                guard hasMore, rest == nil else { break }
                next = KeyRange(from: lastOfPage + [0], to: range.end)
            }
        } catch { throw APIError(store: error) }
        lastKey = lastSelected
        selectedNames = names.flatMap { $0.count * Self.lookUpCost <= seenCount ? $0 : nil }
    }
}
