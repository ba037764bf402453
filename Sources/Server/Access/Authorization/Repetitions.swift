/// Detects repeated elements of a long sequence. It does not record the first few, so a short one allocates nothing.
struct Repetitions<Element: Hashable> {
    private var unrecordedLeft: Int = 16
    private var seen: Set<Element> = []

    /// True only for an element that has occurred before.
    mutating func isRepeated(_ element: Element) -> Bool {
        guard unrecordedLeft > 0 else { return !seen.insert(element).inserted }
        unrecordedLeft -= 1
        return false
    }
}
