import Kubernetes
import Testing
import Wire

@Suite("A check that skips what is known")
struct SkippedChecksTests {
    @Test("trusts no custom object that is nested too deeply", arguments: [(3, true), (100, false)])
    func brackets(count: Int, isTrusted: Bool) {
        var object = Message(CustomObjectTests.widget)
        object.content["spec"] = (0..<count).reduce(Value.null) { inner, _ in .list([inner]) }
        let (bytes, isValid) = ObjectCodec.storedBytes(custom: object)
        #expect(bytes == ObjectCodec.bytes(object) && isValid == isTrusted)
    }

    @Test("finds the same bytes canonical as the whole check")
    func sharedFields() {
        let quota = CoreV1.ResourceQuota {
            $0.metadata.name = "q"
            $0.spec.hard = ["pods": Quantity(3)]
            $0.status.used = ["pods": Quantity(2)]
        }
        let previous = ObjectCodec.bytes(quota.tree)
        var versions = [previous, previous + previous]
        for index in previous.indices {
            versions += [Array(previous[..<index]), previous + previous[index...]]
            for bit in 0..<8 {
                var changed = previous
                changed[index] ^= 1 << bit
                versions.append(changed)
            }
        }
        for bytes in versions {
            let expected = bytes.withRawSpan { (try? ObjectCodec.check($0, as: quota.tree.type)) == true }
            #expect(ObjectCodec.isCanonical(bytes, as: quota.tree.type, after: previous) == expected, "\(bytes)")
        }
    }
}
