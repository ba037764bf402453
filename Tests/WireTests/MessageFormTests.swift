import Kubernetes
import SeededRandomness
import Testing
import Wire

/// A message decoded from an array keeps its bytes, and one from a span has a list of fields.
@Suite("A message is the same as bytes and as a list of fields")
struct MessageFormTests {
    private static let types = RandomObjectTests.types

    @Test("when it is read, compared and written", arguments: Seeds.each(0..<4))
    func reads(seed: UInt64) throws {
        for (index, type) in Self.types.enumerated() {
            var random = RandomObject(seed: seed << 32 | UInt64(index))
            let bytes = ObjectCodec.bytes(random.object(type))
            let (kept, listed) = try forms(bytes, type)
            let place: Comment = "seed \(seed), \(type.name)"
            try #require(kept == listed && listed == kept, place)
            try #require(kept.hashValue == listed.hashValue, place)
            try #require(kept.isEncoded && !listed.isEncoded && kept.isEmpty == listed.isEmpty, place)
            try #require(ObjectCodec.bytes(listed) == bytes, place)
            try #require(ObjectCodec.encode(kept, .json) == ObjectCodec.encode(listed, .json), place)
            try #require(kept.contents.elementsEqual(listed.contents, by: ==), place)
            for field in type.fields { try #require(kept[field.number] == listed[field.number], place) }
            try #require(Array(kept.fieldNumbers) == listed.contents.map(\.number), place)
            let (otherKept, otherListed) = try forms(ObjectCodec.bytes(random.object(type)), type)
            for number in type.fields.map(\.number) {
                let isSame = listed[number] == otherListed[number]
                for (one, other) in [(kept, otherKept), (kept, otherListed), (listed, otherKept)] {
                    try #require(one.hasSame(number, as: other) == isSame, place)
                }
            }
        }
    }

    @Test("and stays in its bytes when a field is set to its value")
    func unchanged() throws {
        let pod = CoreV1.Pod {
            ($0.metadata.name, $0.metadata.labels) = ("\u{e9}", ["a": "1", "b": "2"])
            $0.metadata.creationTimestamp = Timestamp(seconds: 5, nanoseconds: 7)
        }
        var kept = CoreV1.Pod(unchecked: try forms(ObjectCodec.bytes(pod.tree), pod.tree.type).kept)
        #expect(kept == pod && kept.metadata.label("b") == "2" && kept.metadata.label("c") == nil)
        (kept.metadata.labels, kept.spec.nodeName) = (pod.metadata.labels, "")
        #expect(kept.tree.isEncoded)
        kept.metadata.name = "e\u{301}"
        #expect(kept.metadata.name.utf8.count == 3, "the same letter in other bytes is a change")
    }

    @Test("when stored bytes are taken without a check", arguments: Seeds.each(0..<4))
    func canonical(seed: UInt64) throws {
        for (index, type) in Self.types.enumerated() where type.hasObjectMeta {
            var random = RandomObject(seed: seed << 32 | UInt64(index))
            let (bytes, isCanonical) = ObjectCodec.storedBytes(random.object(type))
            let place: Comment = "seed \(seed), \(type.name)"
            try #require(isCanonical || type.group == "apiextensions.k8s.io", place)
            try #require(try bytes.withRawSpan { try ObjectCodec.check($0, as: type) }, place)
            var expected = try ObjectCodec.storedObject(bytes, as: type, resourceVersion: 70)
            try #require(Message(canonical: bytes, as: type, resourceVersion: 70) == expected, place)
            expected.managedFields = nil
            try #require(
                Message(canonical: bytes, as: type, resourceVersion: 70, .withoutManagedFields) == expected, place)
            let metadata = Message(canonical: bytes, as: type, resourceVersion: 70, .metadata)
            try #require(Array(metadata.fieldNumbers) == [1] && metadata[1] == expected[1], place)
        }
    }

    @Test("but values that a decoder would change or refuse are not called canonical")
    func irregular() {
        let large = CoreV1.Pod { $0.spec.tree["priority"] = .int(1 << 40) }
        #expect(!ObjectCodec.storedBytes(large.tree).isCanonical)
    }

    @Test("when the same is changed in both", arguments: Seeds.each(0..<4))
    func changes(seed: UInt64) throws {
        for (index, type) in Self.types.enumerated() {
            var random = RandomObject(seed: seed << 32 | UInt64(index))
            var (kept, listed) = try forms(ObjectCodec.bytes(random.object(type)), type)
            let before = kept
            for _ in 0..<6 {
                let other = random.object(type)
                change(&kept, &listed, other, &random.random)
                try #require(kept == listed && listed == kept, "seed \(seed), \(type.name)")
                try #require(ObjectCodec.bytes(kept) == ObjectCodec.bytes(listed), "seed \(seed), \(type.name)")
            }
            try #require((before == kept) == (ObjectCodec.bytes(before) == ObjectCodec.bytes(kept)))
        }
    }

    /// Damage makes bytes that no encoder writes, which nevertheless hold something, or nothing.
    @Test("when its bytes are not as this program writes them", arguments: Seeds.each(0..<40))
    func damaged(seed: UInt64) throws {
        var random = RandomObject(seed: seed &* 0x9E37_79B9)
        for _ in 0..<200 {
            let type = Self.types.randomElement(using: &random.random)!
            var bytes = ObjectCodec.bytes(random.object(type))
            for _ in 0..<Int.random(in: 1...2, using: &random.random) where !bytes.isEmpty {
                let index = bytes.indices.randomElement(using: &random.random)!
                switch Int.random(in: 0..<4, using: &random.random) {
                case 0: bytes[index] = UInt8.random(in: 0...255, using: &random.random)
                case 1: bytes[index] &+= 1
                case 2: bytes.remove(at: index)
                default: bytes += bytes[index...]
                }
            }
            let listed = Result { try bytes.withRawSpan { try ObjectCodec.message($0, as: type) } }
            let kept = Result { try ObjectCodec.message(bytes, as: type) }
            switch (kept, listed) {
            case (.success(let kept), .success(let listed)):
                try #require(
                    ObjectCodec.bytes(kept) == ObjectCodec.bytes(listed), "seed \(seed), \(type.name): \(bytes)")
            case (.failure(let one as ProtobufError), .failure(let other as ProtobufError)): try #require(one == other)
            default: Issue.record("seed \(seed), \(type.name): \(bytes) is an object in one form only")
            }
        }
    }

    private func forms(_ bytes: [UInt8], _ type: MessageType) throws -> (kept: Message, listed: Message) {
        (try ObjectCodec.message(bytes, as: type), try bytes.withRawSpan { try ObjectCodec.message($0, as: type) })
    }

    /// Makes one change, which may be in a message inside.
    private func change(
        _ one: inout Message, _ two: inout Message, _ other: Message, _ random: inout SeededRandom
    ) {
        guard let field = one.type.fields.randomElement(using: &random) else { return }
        let number = field.number
        if case .message(var a)? = one[number], case .message(var b)? = two[number],
            case .message(let c)? = other[number],
            Bool.random(using: &random)
        {
            change(&a, &b, c, &random)
            one.modify(number) { $0 = .message(a) }
            two[number] = .message(b)
        } else {
            one[number] = other[number]
            two[number] = other[number]
        }
    }
}
