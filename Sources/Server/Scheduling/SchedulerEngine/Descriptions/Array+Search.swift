extension Array {
    /// The index of the first element that is not before a value, in a sorted array; `count` if there is none.
    ///
    /// - Complexity: O(log *n*)
    func lowerBound(_ isBefore: (Element) -> Bool) -> Int {
        var low = 0
        var high = count
        while low < high {
            let middle = (low + high) / 2
            if isBefore(self[middle]) { low = middle + 1 } else { high = middle }
        }
        return low
    }
}
