/// A question about the labels of many objects, which is asked once for each set of labels.
struct LabelTest {
    private let test: ([String: String]) -> Bool
    private var results: [Int: Bool] = [:]

    init(_ test: @escaping ([String: String]) -> Bool) { self.test = test }

    mutating func callAsFunction(_ object: some Claimable) -> Bool {
        guard let hash = object.labelsHash else { return test(object.labels) }
        if let known = results[hash] { return known }
        let result: Bool = test(object.labels)
        results[hash] = result
        return result
    }
}
