/// A ``Column`` of amounts. Strategies read them as plain 64-bit integers.
struct AmountColumn {
    private let numbers: Column<Int64>

    init(count: Int) { numbers = Column(count: count) }

    var count: Int { numbers.count }

    subscript(index: Int) -> SaturatingInt {
        get { SaturatingInt(numbers[index]) }
        nonmutating set { numbers[index] = newValue.value }
    }

    /// Address of the first element.
    @unsafe var base: UnsafePointer<Int64> { unsafe numbers.base }

    func fill(with amount: SaturatingInt) { numbers.fill(with: amount.value) }
}
