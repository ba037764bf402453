import Kubernetes
import Testing
import Wire

@testable import EtcdStorage

@Suite("Node ports in etcd")
struct NodePortsTests {
    /// kube-apiserver has the lowest port in the last bit of a number without zeros at its beginning.
    @Test(arguments: [
        ([30000], [1]), ([30007], [128]), ([30008], [1, 0]), ([30000, 30086], [64, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1]),
    ])
    func haveTheBitsOfKubernetes(_ ports: [Int], _ bytes: [UInt8]) throws {
        var taken = NodePorts(30000...32767)
        for port in ports { taken.set(port, isTaken: true) }
        let envelope = try Envelope(taken.value)
        #expect((envelope.apiVersion, envelope.kind) == ("v1", "RangeAllocation"))
        let tree = try ObjectCodec.message(
            Array(taken.value[envelope.raw]), as: CoreV1.RangeAllocation.messageType)
        let object = CoreV1.RangeAllocation(unchecked: tree)
        #expect((object.range, object.data) == ("30000-32767", bytes))
        let read = try #require(NodePorts(stored: taken.value))
        #expect((30000...32767).filter(read.contains) == ports)
    }

    @Test func areGivenBack() {
        var taken = NodePorts(30000...32767)
        for port in [30000, 32767] { taken.set(port, isTaken: true) }
        taken.set(32767, isTaken: false)
        taken.set(40000, isTaken: true)
        #expect((30000...40000).filter(taken.contains) == [30000])
        #expect(NodePorts(stored: Array("something else".utf8)) == nil)
    }

    @Test func moveToAnotherRange() throws {
        var taken = NodePorts(30000...32767)
        for port in [30000, 30100, 32767] { taken.set(port, isTaken: true) }
        let moved = try #require(NodePorts(stored: taken.moved(to: 29000...31000).value))
        #expect(moved.range == 29000...31000)
        #expect((0...65535).filter(moved.contains) == [30000, 30100])
    }
}
