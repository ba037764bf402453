import APIClient
import Kubernetes
import Testing
import Wire

@testable import Controllers

@Suite("Offers of free volumes to claims")
struct VolumeOffersTests {
    private struct World {
        var offers = VolumeOffers()

        /// Returns the claim that is woken.
        @discardableResult
        mutating func add(_ name: String, size: Int = 1, labels: [String: String] = [:], phase: String = "Available")
            -> String?
        {
            let volume = CoreV1.PersistentVolume {
                $0.metadata.name = name
                $0.metadata.labels = labels
                $0.spec.capacity = ["storage": Quantity(size)]
                $0.status.phase = phase
            }
            return offers.update(name, volume)?.name
        }

        mutating func take(_ name: String, size: Int = 1, labels: [String: String] = [:]) throws -> String? {
            let claim = CoreV1.PersistentVolumeClaim {
                $0.spec.resources.requests = ["storage": Quantity(size)]
                $0.spec.selector = MetaV1.LabelSelector { $0.matchLabels = labels }
            }
            var other: ObjectKey?
            return offers.take(try VolumeOffers.Request(claim), for: ObjectKey(name: name), others: &other)?.metadata
                .name
        }

        mutating func release(_ name: String) -> String? { offers.release(ObjectKey(name: name))?.name }
    }

    @Test("concurrent claims get different volumes, and a binding wakes nobody")
    func concurrent() throws {
        var world = World()
        world.add("v1")
        world.add("v2")
        #expect(try [world.take("a"), world.take("b"), world.take("c")] == ["v1", "v2", nil])
        #expect(world.add("v1", phase: "Bound") == nil)
        #expect(world.release("a") == nil)
    }

    @Test("a volume whose binding fails goes to the next claim, or is free again")
    func failure() throws {
        var world = World()
        world.add("v1")
        #expect(try [world.take("a"), world.take("b")] == ["v1", nil])
        #expect(world.release("a") == "b")
        #expect(try world.take("b") == "v1")
        #expect(world.release("b") == nil)
        #expect(try world.take("a") == "v1")
    }

    @Test("a new volume wakes the largest claim that accepts it")
    func waiting() throws {
        var world = World()
        _ = try [world.take("small"), world.take("large", size: 9), world.take("picky", size: 5, labels: ["a": "b"])]
        #expect(world.add("v1", size: 10) == "large")
        #expect(world.add("v2", size: 10) == "small")
        #expect(world.add("v3", size: 10) == nil)
        #expect(world.add("v3", size: 10, labels: ["a": "b"]) == "picky")
    }

    @Test("a claim whose offer is gone takes another volume, and a deleted claim is not woken")
    func withdrawn() throws {
        var world = World()
        _ = try [world.take("a"), world.take("deleted")]
        #expect(world.release("deleted") == nil)
        #expect(world.add("v1") == "a")
        #expect(world.add("v2") == nil)
        #expect(world.offers.update("v1", nil) == nil)
        #expect(try world.take("a") == "v2")
    }
}
