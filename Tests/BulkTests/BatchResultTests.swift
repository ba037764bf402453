import APIErrors
import GRPC
import Testing
@testable import Bulk

@Suite("The result of a batch")
struct BatchResultTests {
    private func result(objectBytes: [Int]) -> BatchResult {
        BatchResult(
            batchID: 7,
            outcomes: objectBytes.enumerated().map { index, count in
                var outcome = BulkOutcome(id: UInt64(index), code: 201)
                outcome.object = [UInt8](repeating: 1, count: count)
                return outcome
            })
    }

    /// The size of each outcome's object, its number of warnings, and whether the message is the last.
    private func read(_ message: [UInt8]) throws -> (objects: [Int], warnings: Int, isLast: Bool) {
        var (reader, objects, warnings, isLast) = (FieldReader(message), [Int](), 0, false)
        while let field = try reader.next() {
            if field.number == 3 { isLast = true }
            guard field.number == 2 else { continue }
            var (outcome, size) = (try reader.message(field), 0)
            while let field = try outcome.next() {
                if field.number == 12 { size = try outcome.array(field).count }
                if field.number == 13 { warnings += 1 }
            }
            objects.append(size)
        }
        return (objects, warnings, isLast)
    }

    @Test("comes in several messages if it is large")
    func divided() throws {
        let messages = result(objectBytes: [400, 400, 400, 2_000, 10]).messages(bytesMax: 1_000)
        #expect(messages.allSatisfy { $0.count <= 1_000 })
        let parts = try messages.map(read)
        #expect(parts.flatMap(\.objects) == [400, 400, 400, 0, 10])
        #expect(parts.map(\.isLast) == parts.indices.map { $0 == parts.count - 1 })
        #expect(parts.reduce(0) { $0 + $1.warnings } == 1)
    }

    @Test("leaves out objects if it has to be one message")
    func single() throws {
        let message = result(objectBytes: [400, 400, 400, 10]).message(bytesMax: 1_100)
        #expect(message.count <= 1_100)
        let part = try read(message)
        #expect(part.objects == [400, 0, 0, 10])
        #expect(part.warnings == 2)
        #expect(part.isLast)
    }

    @Test("keeps the code of every error even if there is no space for their details")
    func errors() throws {
        let error = APIError.badRequest(String(repeating: "why ", count: 100))
        let result = BatchResult(batchID: 1, outcomes: (0..<10).map { BulkOutcome(id: $0, error) })
        let message = result.message(bytesMax: 4_000)
        #expect(message.count <= 4_000)
        #expect(try read(message).objects.count == 10)
    }

    @Test("shortens an error that is larger than a message, and no other one")
    func largeError() throws {
        let small = BulkOutcome(id: 0, .badRequest(String(repeating: "why ", count: 30)))
        let large = BulkOutcome(id: 1, .badRequest(String(repeating: "why ", count: 1_000)))
        let result = BatchResult(batchID: 1, outcomes: [small, large])
        for messages in [result.messages(bytesMax: 2_000), [result.message(bytesMax: 2_000)]] {
            let message: [UInt8] = try #require(messages.first)
            #expect(messages.count == 1 && message.count <= 2_000)
            #expect(try read(message).objects.count == 2)
            #expect(message.indices.contains { message[$0...].starts(with: small.message) })
        }
    }

    @Test("names the operation for which an atomic batch is refused")
    func refused() {
        let outcomes = [BulkOutcome].refused([5, 6, 7], at: 1, .badRequest("why"))
        #expect(outcomes.map(\.id) == [5, 6, 7] && outcomes.map(\.blamedID) == [6, 6, 6])
        #expect(outcomes.map(\.code) == [424, 400, 424])
        let all = [BulkOutcome].refused([5, 6], at: nil, .badRequest("why"))
        #expect(all.map(\.code) == [400, 400] && all.map(\.blamedID) == [0, 0])
    }
}
