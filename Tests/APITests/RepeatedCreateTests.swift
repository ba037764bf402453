import API
import APIErrors
import Authentication
import Authorization
@testable import Registry
import Store
import StoreCore
import Testing
import Wire

@Suite("A create with an ID")
struct RepeatedCreateTests {
    private static let maps: String = "/api/v1/namespaces/a/configmaps"

    private func create(
        _ metadata: String, id: String, by name: String = "admin", groups: [String] = ["system:masters"],
        in world: World
    ) async throws -> ObjectResponse {
        let request = request(metadata, RequestID(id, in: RequestSeries(.ids)), by: name, groups: groups)
        return await world.server.respond(to: request)
    }

    private func request(
        _ metadata: String, _ id: RequestID, by name: String = "admin", groups: [String] = ["system:masters"]
    ) -> ObjectRequest {
        var request = ObjectRequest(
            caller: UserInfo(name: name, groups: groups),
            target: RequestTarget(
                verb: "create", apiVersion: "v1", resource: "configmaps", namespace: "a", name: nil, subresource: nil,
                query: QueryParameters([])),
            parameters: QueryParameters([]))
        request.mediaType = "application/json"
        request.body = Array(#"{"metadata":{\#(metadata)},"data":{"v":"1"}}"#.utf8)
        request.requestID = id
        return request
    }

    private func id(_ index: UInt64, _ kind: RequestSeries.Kind, run: String = "run") -> RequestID {
        RequestID("\(run)/\(index)", in: RequestSeries(kind, runID: run), index: index)
    }

    private func compact(_ world: World, keeping countMax: Int = 100) async throws {
        try await world.must(
            .merge("/api/v1/namespaces/a", #"{"metadata":{"labels":{"at":"\#(world.store.revision)"}}}"#))
        try await world.store.compact(at: world.store.revision)
        var compaction = RequestCompaction(of: world.store)
        compaction.countsMax = compaction.countsMax.mapValues { _ in countMax }
        try await compaction.catchUp()
    }

    private func recordCount(_ world: World) throws -> Int {
        try world.store.count(.prefix(RequestSeries.root), at: world.store.revision)
    }

    private func header(_ response: ObjectResponse) throws -> ObjectHeader {
        guard case .object(let object, _) = try response.result.get() else { throw WorldError(what: "no object") }
        return try ObjectHeader(object.bytes)
    }

    @Test("succeeds again with the same object", arguments: [#""name":"x""#, #""generateName":"x-""#])
    func repeats(metadata: String) async throws {
        let world = try await World()
        let first = try header(try await create(metadata, id: "1", in: world))
        let revision = world.store.revision
        #expect(try header(try await create(metadata, id: "1", in: world)) == first)
        #expect(world.store.revision == revision)
    }

    @Test(
        "creates no second object after the first is gone", arguments: [#""name":"x""#, #""generateName":"x-""#],
        RequestSeries.Kind.allCases)
    func once(metadata: String, kind: RequestSeries.Kind) async throws {
        let world = try await World()
        let request: ObjectRequest = request(metadata, id(7, kind))
        let first: ObjectResponse = await world.server.respond(to: request)
        #expect(first.result.httpStatus == 201)
        #expect(await world.server.respond(to: request).result.httpStatus == 200)
        try await world.must(.delete("\(Self.maps)/\(try header(first).name)"))
        let again: ObjectResponse = await (try world.anotherServer()).respond(to: request)
        #expect(try header(again) == header(first))
        #expect(again.result.httpStatus == 200)
        try await compact(world)
        let late: ObjectResponse = await world.server.respond(to: request)
        #expect(throws: APIError.usedRequestID) { try late.result.get() }
        #expect(try await world.ask(.get("\(Self.maps)/\(try header(first).name)")).status == 404)
    }

    @Test("leaves one record for a run, in which rejected and unsent operations can still succeed")
    func runs() async throws {
        let world = try await World()
        for index: UInt64 in 0..<30 where index != 20 {
            _ = await world.server.respond(
                to: request(#""name":"\#(index == 10 ? "X" : "x")\#(index)""#, id(index, .run)))
        }
        try await compact(world)
        #expect(try recordCount(world) == 1)
        var codes: [Int] = []
        for index: UInt64 in [9, 10, 20, 29, 30] {
            codes.append(
                await world.server.respond(to: request(#""name":"x\#(index)""#, id(index, .run))).result.httpStatus)
        }
        #expect(codes == [200, 201, 201, 200, 201])
    }

    @Test("is not taken for done if its index was used for another object")
    func reusedIndex() async throws {
        let world = try await World()
        _ = await world.server.respond(to: request(#""name":"x""#, id(0, .run)))
        #expect(await world.server.respond(to: request(#""name":"y""#, id(0, .run))).result.httpStatus == 504)
    }

    @Test("has one effect if an earlier attempt is written late", arguments: [false, true])
    func lateWrite(isCompacted: Bool) async throws {
        let world = try await World()
        let request: ObjectRequest = request(#""name":"x""#, id(0, .run))
        guard case .deferred(let late) = await world.server.begin(request) else {
            throw WorldError(what: "not deferred")
        }
        #expect(await world.server.respond(to: request).result.httpStatus == 201)
        try await world.must(.delete("\(Self.maps)/x"))
        if isCompacted { try await compact(world) }
        let written: [DeferredWrite.Result] = await withCheckedContinuation { continuation in
            world.server.store([late]) { continuation.resume(returning: $0) }
        }
        #expect(await world.server.finish(late, after: written[0]).result.httpStatus == (isCompacted ? 504 : 200))
        #expect(try await world.ask(.get("\(Self.maps)/x")).status == 404)
    }

    @Test("stays rejected in the same delivery", arguments: [false, true])
    func rejection(isCompacted: Bool) async throws {
        let world = try await World()
        func send(_ delivery: String) async -> Int {
            var id: RequestID = id(0, .run)
            id.rejection = (RequestSeries(.temporaryRun, runID: delivery), 0)
            return await world.server.respond(to: request(#""name":"x""#, id)).result.httpStatus
        }
        _ = try await create(#""name":"x""#, id: "other", in: world)
        #expect(await send("first") == 409)
        try await world.must(.delete("\(Self.maps)/x"))
        if isCompacted { try await compact(world) }
        #expect(await [send("first"), send("second")] == [409, 201])
    }

    @Test("is forgotten first for the user with the most", arguments: RequestSeries.Kind.allCases)
    func limits(kind: RequestSeries.Kind) async throws {
        let world = try await World()
        let requests: [ObjectRequest] = (0..<10).map {
            request(#""name":"x\#($0)""#, id(0, kind, run: "run-\($0)"), by: $0 == 0 ? "quiet" : "busy")
        }
        for (number, request) in requests.enumerated() {
            _ = await world.server.respond(to: request)
            try await world.must(.delete("\(Self.maps)/x\(number)"))
            try await compact(world, keeping: 4)
        }
        #expect(try world.store.count(.prefix(kind.prefix), at: world.store.revision) == 4)
        let new: ObjectRequest = request(#""name":"y""#, id(0, kind, run: "new"), by: "busy")
        var codes: [Int] = []
        for one in [requests[0], requests[1], requests[9], new] {
            codes.append(await world.server.respond(to: one).result.httpStatus)
        }
        #expect(codes == [504, kind == .temporaryRun ? 201 : 504, 504, 201])
    }

    @Test(
        "is refused once its user's forgotten IDs of that kind are too many", arguments: [RequestSeries.Kind.ids, .run])
    func tooManyIDs(kind: RequestSeries.Kind) async throws {
        let world = try await World()
        let first: ObjectRequest = request(#""name":"x""#, id(0, kind))
        _ = await world.server.respond(to: first)
        try await world.must(.delete("\(Self.maps)/x"))
        for _ in 0..<2 { try await compact(world, keeping: 0) }
        var lists: [[UInt8]] = []
        try world.store.withRange(.prefix(RequestSeries.root), limit: 10) { key, _, _ in lists.append([UInt8](key)) }
        try #require(lists.count == 1)
        _ = try await world.store.put(lists[0], Array(repeating: 0, count: 12_288))
        let error: APIError? = await #expect(throws: APIError.self) {
            try await world.server.respond(to: first).result.get()
        }
        #expect(error?.isAboutUsedID == true && error?.message.contains("as another user") == true)
        let other: ObjectRequest = request(#""name":"y""#, id(0, kind == .run ? .ids : .run))
        #expect(await world.server.respond(to: other).result.httpStatus == 201)
    }

    @Test("finds each forgotten run in a list of limited size")
    func forgottenRuns() {
        let runs: [ForgottenID] = (0..<2_100).compactMap { ForgottenID(Array("run-\($0)".utf8), of: .run) }
        var list: [UInt8] = []
        for run in runs.prefix(100) { run.add(to: &list) }
        #expect(runs.count { $0.isIn(list) } == 100)
        for run in runs { run.add(to: &list) }
        #expect(list.count == 12_288 && runs.allSatisfy { $0.isIn(list) })
    }

    @Test("has a record of limited size that forgets no index, and keeps wide and new gaps")
    func records() {
        let done: [UInt64] = (0..<10_000).filter { $0 != 100 }.map { $0 * 1_000 } + [UInt64.max]
        var record = RunRecord()
        for start in stride(from: 0, to: done.count, by: 700) { record.add(Array(done.dropFirst(start).prefix(700))) }
        #expect(record.segmentCount <= RunRecord.segmentsMax && RunRecord(record.bytes) == record)
        let gaps: [UInt64] = [100_000, 9_998_064, 9_999_001]
        #expect(done.allSatisfy { record.contains($0) } && !gaps.contains { record.contains($0) })
        #expect(RunRecord([1, 2, 3]).contains(5) && RunRecord([1, 2, 3]).contains(.max) && !RunRecord().contains(0))
    }

    @Test("has a record that keeps all gaps among half a million indexes")
    func denseRecords() {
        func isDone(_ index: UInt64) -> Bool { (index &* 0x9e37_79b9_7f4a_7c15) >> 61 == 0 }
        let all: Range<UInt64> = 0..<500_000
        var record = RunRecord()
        for parity: UInt64 in [0, 1] { record.add(all.filter { isDone($0) && $0 % 2 == parity }) }
        #expect(stride(from: UInt64(0), to: 500_000, by: 7).allSatisfy { record.contains($0) == isDone($0) })
        var pairs = RunRecord()
        pairs.add(Array(stride(from: UInt64(0), to: 64_000, by: 2)))
        #expect(pairs.segmentCount == 2)
    }

    @Test("has the first half of the uid that earlier versions derive")
    func upgrade() async throws {
        let uid: String = try header(try await create(#""generateName":"x-""#, id: "1", in: try await World())).uid
        #expect(uid.hasPrefix("5cdc5eac-1bc4-800f-"))
    }

    @Test("does not find the object of another ID or user")
    func others() async throws {
        let world = try await World()
        let first = try header(try await create(#""name":"x""#, id: "1", in: world))
        #expect(first.uid.count == 36)
        #expect(try await create(#""name":"x""#, id: "2", in: world).result.httpStatus == 409)
        #expect(try await create(#""name":"x""#, id: "1", by: "root", in: world).result.httpStatus == 409)
        let generated = try header(try await create(#""generateName":"x-""#, id: "1", in: world))
        #expect(try header(try await create(#""generateName":"x-""#, id: "2", in: world)).name != generated.name)
    }

    @Test("shows what others have written since then only to those who may read it")
    func secrecy() async throws {
        let world = try await World()
        try await world.grant("writers", rule: #"{"apiGroups":[""],"resources":["configmaps"],"verbs":["create"]}"#)
        _ = try await create(#""name":"x""#, id: "1", by: "bob", groups: ["writers"], in: world)
        try await world.must(.merge("/api/v1/namespaces/a/configmaps/x", #"{"data":{"secret":"2"}}"#))
        let again = try await create(#""name":"x""#, id: "1", by: "bob", groups: ["writers"], in: world)
        guard case .object(let object, _) = try again.result.get() else { throw WorldError(what: "no object") }
        #expect(try object.tree().metadataName == "x")
        #expect(!String(decoding: object.bytes, as: UTF8.self).contains("secret"))
    }
}

extension Message {
    fileprivate var metadataName: String? {
        guard case .message(let metadata)? = self[1], case .string(let name)? = metadata[1] else { return nil }
        return name
    }
}
