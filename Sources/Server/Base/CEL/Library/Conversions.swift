internal import Wire

extension Library {
    /// Type conversion functions, and `size`.
    static let conversions = Library(
        signatures: """
            size(bytes) int
            .size(bytes) int
            size(list(A)) int
            .size(list(A)) int
            size(map(A, B)) int
            .size(map(A, B)) int
            size(string) int
            .size(string) int
            type(A) type(A)
            dyn(A) dyn
            bool(bool) bool
            bool(string) bool
            bytes(bytes) bytes
            bytes(string) bytes
            double(double) double
            double(int) double
            double(string) double
            double(uint) double
            int(int) int
            int(double) int
            int(duration) int
            int(string) int
            int(timestamp) int
            int(uint) int
            uint(uint) uint
            uint(double) uint
            uint(int) uint
            uint(string) uint
            string(string) string
            string(bool) string
            string(bytes) string
            string(double) string
            string(duration) string
            string(int) string
            string(timestamp) string
            string(uint) string
            string(ip) string
            string(cidr) string
            duration(duration) duration
            duration(int) duration
            duration(string) duration
            timestamp(timestamp) timestamp
            timestamp(int) timestamp
            timestamp(string) timestamp
            """,
        functions: [
            "size": { (a) throws(EvaluationError) in
                switch a[0] {
                case .string, .bytes, .list, .map: .int(Int64(a[0].size))
                default: throw .noSuchOverload
                }
            },
            "type": { (a) throws(EvaluationError) in .type(a[0].type) },
            "dyn": { (a) throws(EvaluationError) in a[0] },
            "bool": bool, "bytes": bytes, "double": double, "int": int, "uint": uint, "string": string,
            "duration": duration, "timestamp": timestamp,
        ])

    private static func cannot(_ type: String, _ value: CELValue, to other: String) -> EvaluationError {
        EvaluationError("type conversion error from '\(type)' to '\(other)'")
    }

    private static let bool: Function.Evaluate = { (a) throws(EvaluationError) in
        switch a[0] {
        case .bool: return a[0]
        case .string("1"), .string("t"), .string("T"), .string("true"), .string("TRUE"), .string("True"):
            return .bool(true)
        case .string("0"), .string("f"), .string("F"), .string("false"), .string("FALSE"), .string("False"):
            return .bool(false)
        case .string: throw cannot("string", a[0], to: "bool")
        default: throw .noSuchOverload
        }
    }

    private static let bytes: Function.Evaluate = { (a) throws(EvaluationError) in
        switch a[0] {
        case .bytes: return a[0]
        case .string(let text): return .bytes(Array(text.utf8))
        default: throw .noSuchOverload
        }
    }

    private static let double: Function.Evaluate = { (a) throws(EvaluationError) in
        switch a[0] {
        case .double: return a[0]
        case .int(let int): return .double(Double(int))
        case .uint(let uint): return .double(Double(uint))
        case .string(let text):
            guard let double = Double(goText: text) else { throw cannot("string", a[0], to: "double") }
            return .double(double)
        default: throw .noSuchOverload
        }
    }

    private static let int: Function.Evaluate = { (a) throws(EvaluationError) in
        switch a[0] {
        case .int: return a[0]
        case .uint(let uint):
            guard let int = Int64(exactly: uint) else { throw EvaluationError("integer overflow") }
            return .int(int)
        case .double(let double):
            guard let int = Int64(exactly: double.rounded(.towardZero)), int != .min else {
                throw EvaluationError("integer overflow")
            }
            return .int(int)
        case .duration(let nanoseconds): return .int(nanoseconds)
        case .timestamp(let time): return .int(time.time.seconds)
        case .string(let text):
            guard let int = Int64(text) else { throw cannot("string", a[0], to: "int") }
            return .int(int)
        default: throw .noSuchOverload
        }
    }

    private static let uint: Function.Evaluate = { (a) throws(EvaluationError) in
        switch a[0] {
        case .uint: return a[0]
        case .int(let int):
            guard let uint = UInt64(exactly: int) else { throw EvaluationError("unsigned integer overflow") }
            return .uint(uint)
        case .double(let double):
            guard double >= 0, let uint = UInt64(exactly: double.rounded(.towardZero)) else {
                throw EvaluationError("unsigned integer overflow")
            }
            return .uint(uint)
        case .string(let text):
            guard let uint = UInt64(text), text.utf8.allSatisfy({ 0x30...0x39 ~= $0 }) else {
                throw cannot("string", a[0], to: "uint")
            }
            return .uint(uint)
        default: throw .noSuchOverload
        }
    }

    private static let string: Function.Evaluate = { (a) throws(EvaluationError) in
        switch a[0] {
        case .string: return a[0]
        case .bool(let bool): return .string(bool ? "true" : "false")
        case .int(let int): return .string(String(int))
        case .uint(let uint): return .string(String(uint))
        case .double(let double): return .string(double.converted)
        case .bytes(let bytes):
            guard let text = String(validating: bytes, as: UTF8.self) else {
                throw EvaluationError("invalid UTF-8 in bytes, cannot convert to string")
            }
            return .string(text)
        case .duration(let nanoseconds): return .string(seconds(nanoseconds))
        case .timestamp(let time): return .string(time.text)
        case .ip(let address): return .string(address.description)
        case .cidr(let range): return .string(range.description)
        default: throw .noSuchOverload
        }
    }

    /// `1.5s`.
    private static func seconds(_ nanoseconds: Int64) -> String {
        guard (1..<1_000_000_000).contains(nanoseconds.magnitude) else {
            let (whole, rest) = nanoseconds.quotientAndRemainder(dividingBy: 1_000_000_000)
            return (Double(whole) + Double(rest) / 1e9).shown + "s"
        }
        var digits = String(1_000_000_000 + nanoseconds.magnitude).dropFirst()
        while digits.hasSuffix("0") { digits.removeLast() }
        return "\(nanoseconds < 0 ? "-" : "")0.\(digits)s"
    }

    private static let duration: Function.Evaluate = { (a) throws(EvaluationError) in
        switch a[0] {
        case .duration: return a[0]
        // Kubernetes declares this conversion, but has no unit for the number.
        case .int: throw cannot("int", a[0], to: "google.protobuf.Duration")
        case .string(let text):
            do { return .duration(try GoDuration(parsing: text).nanoseconds) } catch {
                throw cannot("string", a[0], to: "google.protobuf.Duration")
            }
        default: throw .noSuchOverload
        }
    }

    private static let timestamp: Function.Evaluate = { (a) throws(EvaluationError) in
        switch a[0] {
        case .timestamp: return a[0]
        case .int(let seconds): return .timestamp(try valid(ZonedTime(Timestamp(seconds: seconds))))
        case .string(let text):
            let time: ZonedTime
            do { time = try ZonedTime(parsing: text) } catch {
                throw cannot("string", a[0], to: "google.protobuf.Timestamp")
            }
            return .timestamp(try valid(time))
        default: throw .noSuchOverload
        }
    }
}

extension Double {
    /// Parses a number like Go's `strconv.ParseFloat`, but without underscores.
    fileprivate init?(goText text: String) {
        guard let double = Double(text), !text.utf8.contains(0) else { return nil }
        let letters: [UInt8] = text.utf8.map { $0 | 0x20 }
        if double.isNaN, !letters.elementsEqual("nan".utf8) { return nil }
        // A number that is written with digits must not overflow, and a hexadecimal one needs an exponent.
        if double.isInfinite, !letters.contains(UInt8(ascii: "i")) { return nil }
        if letters.contains(UInt8(ascii: "x")), !letters.contains(UInt8(ascii: "p")) { return nil }
        self = double
    }

    /// The result of `string()`. Like Go's `%g`, it has an exponent from one million up.
    fileprivate var converted: String {
        let text: String = "\(magnitude)"
        let prefix: String = sign == .minus ? "-" : ""
        guard isFinite else { return shown }
        guard magnitude >= 1e6 else { return prefix + magnitude.shown }
        guard !text.contains("e") else { return prefix + text }
        let exponent: Int = text.prefix { $0 != "." }.count - 1
        var digits: String = text.filter { $0 != "." }
        while digits.hasSuffix("0") { digits.removeLast() }
        let fraction: String = digits.count > 1 ? ".\(digits.dropFirst())" : ""
        return "\(prefix)\(digits.prefix(1))\(fraction)e+\(exponent < 10 ? "0" : "")\(exponent)"
    }

    /// Formatted like Go's `strconv.FormatFloat(x, 'g', -1, 64)`, except for the exponents of large numbers.
    var shown: String {
        if isNaN { return "NaN" }
        if isInfinite { return self < 0 ? "-Inf" : "+Inf" }
        if self == rounded(), magnitude < 1e21 { return String(Int128(self)) }
        return "\(self)"
    }
}
