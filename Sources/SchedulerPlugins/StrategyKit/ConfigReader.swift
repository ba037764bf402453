/// The name of a setting in a configuration.
@safe public struct ConfigName {
    fileprivate let bytes: UnsafeBufferPointer<UInt8>

    public func `is`(_ name: StaticString) -> Bool {
        guard unsafe bytes.count == name.utf8CodeUnitCount else { return false }
        for index in 0..<name.utf8CodeUnitCount
        where unsafe bytes[index] != name.utf8Start[index] { return false }
        return true
    }
}

/// Parses `{"name": 1, "label": "text", "flag": true, ...}`, the configuration format of this project's strategies.
@safe public struct ConfigReader {
    /// Largest weight. A larger one would make all other parts irrelevant.
    public static let valueMax: Int64 = 100

    private let bytes: UnsafeBufferPointer<UInt8>
    private var position = 0
    /// The name of the setting that follows the error's sentence, if any.
    private(set) var faultyName: [UInt8] = []

    public init(_ bytes: UnsafeBufferPointer<UInt8>) { unsafe self.bytes = bytes }

    /// Applies every setting. - Returns: nil, or a sentence that describes the error.
    public mutating func read<Settings: Strategy>(into strategy: inout Settings) -> StaticString? {
        guard take(0x7B) else { return "the configuration is not a JSON object" }
        if !take(0x7D) {
            repeat {
                if let problem = readSetting(into: &strategy) { return problem }
            } while take(0x2C)
            guard take(0x7D) else { return "the configuration is not an object of whole numbers" }
        }
        skipSpace()
        return unsafe position == bytes.count ? strategy.problem : "something follows the configuration"
    }

    private mutating func readSetting<Settings: Strategy>(into strategy: inout Settings) -> StaticString? {
        guard let name = string(), take(0x3A) else { return "the configuration is not an object of whole numbers" }
        if let setting = Settings.labelSetting, name.is(setting) {
            guard let key = string() else { return "a label key is not a string" }
            strategy.select(label: unsafe Array(key.bytes))
            return nil
        }
        if let setting = Settings.flagSetting, name.is(setting) {
            let isSet: Bool = take(word: "true")
            guard isSet || take(word: "false") else {
                faultyName = unsafe Array(name.bytes)
                return "write true or false, without quotes, as the value of "
            }
            strategy.setFlag(isSet)
            return nil
        }
        let value = number()
        guard strategy.set(name, to: value ?? 0) else {
            faultyName = unsafe Array(name.bytes)
            return "the configuration has an unknown setting; remove "
        }
        guard let value else { return "the configuration is not an object of whole numbers" }
        return value <= Self.valueMax ? nil : "a setting is not between 0 and 100"
    }

    private mutating func skipSpace() {
        while unsafe position < bytes.count,
            unsafe [0x20, 0x09, 0x0A, 0x0D].contains(bytes[position])
        { position += 1 }
    }

    private mutating func take(_ byte: UInt8) -> Bool {
        skipSpace()
        guard unsafe position < bytes.count, unsafe bytes[position] == byte else { return false }
        position += 1
        return true
    }

    private mutating func take(word: StaticString) -> Bool {
        skipSpace()
        let end: Int = position + word.utf8CodeUnitCount
        guard unsafe end <= bytes.count,
            unsafe ConfigName(bytes: UnsafeBufferPointer(rebasing: bytes[position..<end])).is(word)
        else { return false }
        position = end
        return true
    }

    /// Names of settings and label keys contain no escapes, so a string with one is refused later.
    private mutating func string() -> ConfigName? {
        guard take(0x22) else { return nil }
        let start = position
        while unsafe position < bytes.count, unsafe bytes[position] != 0x22 { position += 1 }
        guard unsafe position < bytes.count else { return nil }
        position += 1
        return unsafe ConfigName(
            bytes: UnsafeBufferPointer(rebasing: bytes[start..<(position - 1)]))
    }

    private mutating func number() -> Int64? {
        skipSpace()
        var value: Int64?
        while unsafe position < bytes.count, unsafe (0x30...0x39).contains(bytes[position]) {
            // Prevents overflow. Numbers this large are refused later.
            value = unsafe min((value ?? 0) * 10 + Int64(bytes[position] - 0x30), 1_000_000)
            position += 1
        }
        return value
    }
}
