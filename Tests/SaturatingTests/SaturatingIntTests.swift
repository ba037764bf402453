import Saturating
import Testing

@Suite struct SaturatingIntTests {
    static let edges: [Int64] = [.min, .min + 1, -(1 << 32), -3, -1, 0, 1, 2, 1000, 1 << 32, 1 << 62, .max - 1, .max]

    @Test func aResultIsTheNearestNumberToTheExactOne() {
        for a in Self.edges {
            let x = SaturatingInt(a)
            #expect((-x).value == Int64(clamping: -Int128(a)))
            #expect(abs(x).value == Int64(clamping: a.magnitude))
            #expect((x << 3).value == Int64(clamping: Int128(a) * 8))
            #expect((x >> 3).value == a >> 3)
            for b in Self.edges {
                let y = SaturatingInt(b)
                var exact = [Int128(a) + Int128(b), Int128(a) - Int128(b), Int128(a) * Int128(b)]
                var results = [x + y, x - y, x * y]
                if b != 0 {
                    exact += [Int128(a) / Int128(b), Int128(a) % Int128(b)]
                    results += [x / y, x % y]
                }
                #expect(results.map(\.value) == exact.map { Int64(clamping: $0) }, "\(a) and \(b)")
            }
        }
    }

    @Test func aDivisionByZeroHasAResult() {
        let numbers: [SaturatingInt] = [-5, 0, 5]
        #expect(numbers.map { $0 / 0 } == [.min, 0, .max])
        #expect(numbers.map { $0 % 0 } == numbers)
    }

    @Test func conversionsClamp() {
        let doubles: [Double] = [-.infinity, -1e30, -2.9, .nan, 2.9, 0x1p63, .infinity]
        #expect(doubles.map { SaturatingInt($0) } == [.min, .min, -2, 0, 2, .max, .max])
        #expect(SaturatingInt(UInt64.max) == .max)
        #expect(SaturatingInt(Int128.min) == .min)
        #expect("\(SaturatingInt(-12))" == "-12")
    }
}
