/// Deals a hand of cards to each flow. Two flows rarely have the same hand, so that a busy flow leaves others a queue.
struct ShuffleSharding: Sendable {
    /// The cards that were dealt last.
    private(set) var hand: [Int] = []

    /// Deals `handSize` different cards from 0 up to, but without, `deckSize`.
    ///
    /// - Parameter hash: That of the flow, which determines its hand.
    mutating func deal(_ handSize: Int, from deckSize: Int, hash: UInt64) {
        let count = min(handSize, deckSize)
        if hand.count != count { hand = Array(repeating: 0, count: count) }
        var rest = hash
        for index in 0..<count {
            // Which of the cards that are left it is. What remains of the hash decides on the next one.
            let (high, low) = rest.multipliedFullWidth(by: UInt64(deckSize - index))
            rest = low
            var card = Int(high)
            // Steps over the cards that are dealt, which are in order, and makes room among them.
            var place = 0
            while place < index, card >= hand[place] {
                card += 1
                place += 1
            }
            var later = index
            while later > place {
                hand[later] = hand[later - 1]
                later -= 1
            }
            hand[place] = card
        }
    }
}
