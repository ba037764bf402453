internal import CSchedulerABI
internal import Synchronization

/// What strategies report to the server: lines for its log, and counters.
public final class HostServices: Sendable {
    public enum Level: Int32, Sendable { case debug, info, warning, error }

    /// A counter of a strategy.
    public struct Counter: Hashable, Sendable {
        public var strategy: String
        public var name: String
    }

    /// Largest number of counters of all strategies. Others are ignored.
    static let countersMax = 256
    static let lineBytesMax = 1024
    static let nameBytesMax = 63
    /// Libraries stay mapped, and so do their services.
    public static let shared = HostServices()

    private struct Writer { let write: @Sendable (Level, String, _ strategy: String) -> Void }

    private let writer = Mutex<Writer?>(nil)
    private let values = Mutex<[Counter: UInt64]>([:])

    /// - Parameter write: Receives the lines from now on.
    public func setLog(_ write: @escaping @Sendable (Level, String, _ strategy: String) -> Void) {
        writer.withLock { $0 = Writer(write: write) }
    }

    public var counters: [Counter: UInt64] { values.withLock { $0 } }

    func log(_ level: Level, _ line: String, _ strategy: String) {
        writer.withLock { $0 }?.write(level, line, strategy)
    }

    func add(_ amount: UInt64, to counter: Counter) {
        values.withLock { values in
            guard values[counter] != nil || values.count < Self.countersMax else { return }
            values[counter, default: 0] &+= amount
        }
    }

    /// Removes and returns the counters by name, in a process that runs one strategy.
    func takeCounters() -> [String: UInt64] {
        values.withLock { values in
            defer { values = [:] }
            return Dictionary(values.map { ($0.key.name, $0.value) }, uniquingKeysWith: &+)
        }
    }

    /// Returns the services for one library. The memory is never freed, because the library may use it until the
    /// process ends.
    static func connection(for strategy: String) -> UnsafePointer<martlet_host> {
        let library = unsafe Unmanaged.passRetained(Library(strategy)).toOpaque()
        let host = UnsafeMutablePointer<martlet_host>.allocate(capacity: 1)
        unsafe host.initialize(
            to: martlet_host(
                size: UInt32(MemoryLayout<martlet_host>.size), reserved: 0, context: library,
                log: { context, level, text, count in
                    guard let context = unsafe context, let text = unsafe text else { return }
                    let bytes = unsafe UnsafeRawBufferPointer(
                        start: text, count: Int(min(count, UInt64(HostServices.lineBytesMax))))
                    let line = unsafe String(decoding: bytes, as: UTF8.self)
                    // The context is the one of this connection, which is never freed.
                    let library = unsafe Unmanaged<Library>.fromOpaque(context).takeUnretainedValue()
                    HostServices.shared.log(Level(rawValue: level) ?? .info, line, library.strategy)
                },
                counter_add: { context, name, amount in
                    guard let context = unsafe context, let name = unsafe HostServices.name(name) else { return }
                    // As above.
                    let library = unsafe Unmanaged<Library>.fromOpaque(context).takeUnretainedValue()
                    HostServices.shared.add(amount, to: Counter(strategy: library.strategy, name: name))
                }))
        return unsafe UnsafePointer(host)
    }

    static func isCounterName(_ name: String) -> Bool {
        (1...nameBytesMax).contains(name.utf8.count)
            && name.utf8.allSatisfy { (97...122).contains($0) || (48...57).contains($0) || $0 == 95 }
    }

    /// Returns nil for a name that is no part of a metric.
    private static func name(_ start: UnsafePointer<CChar>?) -> String? {
        guard let start = unsafe start else { return nil }
        var name = ""
        for index in 0...nameBytesMax {
            let byte = UInt8(bitPattern: unsafe start[index])
            if byte == 0 { return isCounterName(name) ? name : nil }
            name.unicodeScalars.append(Unicode.Scalar(byte))
        }
        return nil
    }
}

private final class Library: Sendable {
    let strategy: String
    init(_ strategy: String) { self.strategy = strategy }
}
