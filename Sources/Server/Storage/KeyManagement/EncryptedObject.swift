import Encodings
import GRPC

/// An encrypted value with the source of its data key: Kubernetes' message `v2.EncryptedObject`.
struct EncryptedObject: Equatable {
    private static let keyIDBytesMax = 1024
    private static let encryptedKeyBytesMax = 1024
    private static let annotationBytesMax = 32 * 1024

    var source: DataKeySource
    var data: [UInt8]

    init(_ source: DataKeySource, data: [UInt8]) { (self.source, self.data) = (source, data) }

    /// - Throws: What is wrong with the message, or what Kubernetes refuses in it.
    init(_ bytes: [UInt8]) throws(FieldReader.Failure) {
        self.init(DataKeySource(keyID: "", encrypted: [], kind: .key), data: [])
        var reader = FieldReader(bytes)
        while let field = try reader.next() {
            switch field.number {
            case 1: data = try reader.array(field)
            case 2: source.keyID = try reader.text(field)
            case 3: source.encrypted = try reader.array(field)
            case 4: try reader.readEntry(field, into: &source.annotations)
            case 5:
                let number = try reader.number(field)
                guard let kind = DataKeySource.Kind(rawValue: number) else {
                    throw FieldReader.Failure("unknown encryptedDEKSourceType: \(number)")
                }
                source.kind = kind
            default: break
            }
        }
        guard !data.isEmpty else { throw FieldReader.Failure("encrypted data is empty") }
        if let problem = Self.problem(of: source) { throw FieldReader.Failure(problem) }
    }

    var bytes: [UInt8] {
        var writer = FieldWriter()
        writer.add(1, data)
        writer.add(2, source.keyID)
        writer.add(3, source.encrypted)
        writer.add(4, source.annotations)
        writer.add(5, source.kind.rawValue)
        return writer.bytes
    }

    /// Returns why a source cannot be stored, with Kubernetes' text.
    static func problem(of source: DataKeySource) -> String? {
        if source.encrypted.isEmpty {
            return "failed to validate encrypted DEK source: encrypted DEK source is empty"
        }
        if source.encrypted.count > encryptedKeyBytesMax {
            return "failed to validate encrypted DEK source: encrypted DEK source is \(source.encrypted.count) bytes, "
                + "which exceeds the max size of \(encryptedKeyBytesMax)"
        }
        if let problem = problem(ofKeyID: source.keyID) { return "failed to validate key id: \(problem)" }
        let size = source.annotations.reduce(0) { $0 + $1.key.utf8.count + $1.value.count }
        if size > annotationBytesMax {
            return
                "failed to validate annotations: total size of annotations is \(size), which exceeds the max size of "
                + "\(annotationBytesMax)"
        }
        if let name = source.annotations.keys.sorted().first(where: { !isDomain($0) }) {
            return
                "failed to validate annotations: annotations: Invalid value: \"\(name)\": should be a domain with at "
                + "least two segments separated by dots"
        }
        return nil
    }

    static func problem(ofKeyID id: String) -> String? {
        if id.isEmpty { return "keyID is empty" }
        let count = id.utf8.count
        return count > keyIDBytesMax ? "keyID is \(count) bytes, which exceeds the max size of \(keyIDBytesMax)" : nil
    }

    private static func isDomain(_ name: String) -> Bool {
        let labels = name.utf8.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        let hyphen = UInt8(ascii: "-")
        return labels.count >= 2 && name.utf8.count <= 253
            && labels.allSatisfy { label in
                (1...63).contains(label.count) && label.first != hyphen && label.last != hyphen
                    && label.allSatisfy {
                        $0 == hyphen || (UInt8(ascii: "a")...UInt8(ascii: "z")).contains($0)
                            || (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0)
                    }
            }
    }
}

// MARK: Maps of protobuf: one message with key and value for each entry

extension FieldReader {
    func readEntry(_ field: Field, into map: inout [String: [UInt8]]) throws(Failure) {
        var (entry, key, value) = (try message(field), "", [UInt8]())
        while let part = try entry.next() {
            if part.number == 1 { key = try entry.text(part) }
            if part.number == 2 { value = try entry.array(part) }
        }
        map[key] = value
    }
}

extension FieldWriter {
    mutating func add(_ number: Int, _ map: [String: [UInt8]]) {
        for (key, value) in map.sorted(by: { $0.key < $1.key }) {
            addMessage(number) { entry in
                entry.add(1, key)
                entry.add(2, value)
            }
        }
    }
}
