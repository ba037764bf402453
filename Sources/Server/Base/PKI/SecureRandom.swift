internal import COpenSSL
import Synchronization

/// Cryptographically secure random numbers.
public enum SecureRandom {
    public static func bytes(count: Int) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: count)
        let isDone = unsafe RAND_bytes(&bytes, Int32(count))
        precondition(isDone == 1, "the system gives no randomness")
        return bytes
    }

    /// Generated many at a time, because most of the cost of a call does not depend on its size.
    private static let pool = Mutex<[UInt64]>([])
    private static let poolCount = 512

    /// 64 random bits.
    public static func number() -> UInt64 {
        pool.withLock { pool in
            if pool.isEmpty {
                let bytes = bytes(count: 8 * poolCount)
                pool = (0..<poolCount).map { word in (0..<8).reduce(0) { $0 << 8 | UInt64(bytes[8 * word + $1]) } }
            }
            return pool.removeLast()
        }
    }

    /// A UUID, version 4 (RFC 9562): `0f8fad5b-d9cb-469f-a165-70867728950e`.
    public static func uuid() -> String {
        let (version, variant): (UInt64, UInt64) = (0x4000, 1 << 63)
        var bits = UInt128(number() & ~0xf000 | version) << 64 | UInt128(number() >> 2 | variant)
        return unsafe String(unsafeUninitializedCapacity: 36) { text in
            for index in 0..<36 {
                if index == 8 || index == 13 || index == 18 || index == 23 {
                    unsafe text[index] = UInt8(ascii: "-")
                    continue
                }
                let digit = UInt8(truncatingIfNeeded: bits >> 124)
                unsafe text[index] = digit < 10 ? UInt8(ascii: "0") + digit : UInt8(ascii: "a") + digit - 10
                bits <<= 4
            }
            return 36
        }
    }
}
