import ByteText

/// A question about the labels of many objects, which is asked again only if they differ from the last ones. The pods of
/// a template share their labels in memory, so that comparing them costs nothing.
struct LabelTest {
    private let test: ([String: String]) -> Bool
    private var last: (labels: [String: String], result: Bool)?

    init(_ test: @escaping ([String: String]) -> Bool) { self.test = test }

    mutating func callAsFunction(_ labels: [String: String]) -> Bool {
        if let last, last.labels == labels { return last.result }
        let result = test(labels)
        last = (labels, result)
        return result
    }
}
