extension [String] {
    /// `a, b and 5 more`
    package func listing(atMost limit: Int) -> String {
        prefix(limit).joined(separator: ", ") + (count > limit ? " and \(count - limit) more" : "")
    }
}
