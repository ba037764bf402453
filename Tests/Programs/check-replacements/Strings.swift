/// Texts with different bytes and the same normal form.
private let spellings: [(String, String)] = [
    ("\u{e9}", "e\u{301}"),
    // The Angstrom sign decomposes into one scalar.
    ("\u{212b}", "\u{c5}"),
    // Normalization would reorder these marks.
    ("q\u{307}\u{323}", "q\u{323}\u{307}"),
    // Hangul is composed by a formula instead of a table.
    ("\u{d55c}", "\u{1112}\u{1161}\u{11ab}"),
]

/// Checks that Swift's own `Hashable` and `Comparable`, which generic code uses, go by the bytes of a text.
func checkStrings() {
    // Up to 15 bytes are stored in the value itself, and more on the heap.
    for prefix in ["", "system:serviceaccount:"] {
        for (one, other) in spellings {
            checkDifferent(prefix + one, prefix + other)
            checkEqualToCopies(prefix + one)
            checkEqualToCopies(prefix + other)
        }
    }
}

private func checkDifferent(_ one: String, _ other: String) {
    let names: String = "\(Array(one.utf8)) and \(Array(other.utf8))"
    require(one.hashValue != other.hashValue, "\(names) have the same hash")
    require(Set([one, other]).count == 2, "\(names) are one element of a set")
    require([one: 1][other] == nil, "\(names) are one key of a dictionary")
    require(![one[...]].elementsEqual([other[...]]), "\(names) are equal substrings")
    let isBefore: Bool = one.utf8.lexicographicallyPrecedes(other.utf8)
    require(
        [one].lexicographicallyPrecedes([other]) == isBefore, "\(names) are not ordered by their bytes")
}

private func checkEqualToCopies(_ text: String) {
    let decoded: String = String(decoding: Array(text.utf8), as: UTF8.self)
    let part: Substring = Substring((text + "/").utf8.dropLast())
    require(
        Set([text, decoded]).count == 1, "copies of \(Array(text.utf8)) are two elements of a set")
    require(
        [text[...]: 1][part] == 1, "substrings with \(Array(text.utf8)) are two keys of a dictionary")
}
