import APIClient
import APIErrors
import CommandSupport
import Encodings
import GRPC
import KubeClient
import Manifests
import OfflineValidation
import Timeouts
import Wire

enum DryRun: String, CaseIterable, Sendable {
    case none
    /// The server checks each write, and stores nothing.
    case server
    /// No write is sent.
    case client
}

struct WriteSettings: Sendable {
    /// Of objects that name none.
    let namespace: String
    let action: Cluster.Write.Action
    /// Whether all objects are one batch.
    var isAtomic: Bool = false
    var dryRun: DryRun = .none
    var fieldValidation: FieldValidation = .strict
    var fieldManager: String = Cluster.userAgent
    /// Whether a success needs more of its object than the metadata.
    var returnsObjects: Bool = false
    /// Whether a dry run accepts an object that it cannot check, because its namespace or its kind is new.
    var acceptsUnchecked: Bool = false
    /// Begins the request ID of each create, so that the bulk service recognizes a repetition.
    let runID: String = Self.randomID()

    static func randomID() -> String { "\(UInt64.random(in: 0 ... .max))-\(UInt64.random(in: 0 ... .max))" }

    var isDryRun: Bool { dryRun != .none }
    /// Whether each success has the object's metadata.
    var returnsMetadata: Bool { action != .create }

    func namespace(of manifest: Manifest) -> String {
        manifest.identity.namespace.isEmpty ? namespace : manifest.identity.namespace
    }

    /// The identity of the stored object. A custom kind counts as namespaced.
    func place(of manifest: Manifest) -> ObjectIdentity {
        var identity: ObjectIdentity = manifest.identity
        let isNamespaced: Bool = Schema.kind(identity.apiVersion, identity.kind)?.resource?.isNamespaced != false
        identity.namespace = isNamespaced ? namespace(of: manifest) : ""
        return identity
    }
}

/// The server's response for one object.
struct WriteOutcome: Sendable {
    /// The number that the caller has given to the object.
    var id = 0
    var code = 0
    var reason = ""
    var message = ""
    var causes: [APIError.Cause] = []
    /// The resource that the error is about, if it names one.
    var subject: String = ""
    /// If it is positive, the object can be sent again. The REST client follows `Retry-After` by itself.
    var retryAfterSeconds = 0
    var warnings: [String] = []
    /// The response as JSON.
    var object: [UInt8] = []
    var metadata: ValueMap = ValueMap()

    /// Whether the write may have taken effect although it has failed.
    var isUnknown: Bool = false
    /// Whether an earlier attempt may have taken effect, so that a success may have only the object's names.
    var isRepetition: Bool = false
    /// Whether the time for retries is over.
    var hasTimedOut: Bool = false
    /// Whether a create is not needed, because the cluster has the object by itself.
    var isSkipped: Bool = false

    var isSuccess: Bool { (200..<300).contains(code) }

    /// For servers that do not report the effect: kube-apiserver, and earlier versions of Martlet.
    mutating func inferEffect(isRepeatable: Bool) {
        let isInterrupted: Bool = APIError.Trigger(code: code, message: message) == .storeOutcomeUnknown
        isUnknown = isInterrupted || code == 504
        if isInterrupted, isRepeatable { retryAfterSeconds = 1 }
    }

    var lacksNamespace: Bool { code == 404 && subject == "namespaces" }

    /// Whether the server has the kind, but not the object.
    var isMissing: Bool {
        code == 404 && ![.webhook, .unknownKind].contains(APIError.Trigger(code: code, message: message))
    }

    /// The fields of other managers that an apply would change.
    var conflicts: [APIError.Cause] { causes.filter { $0.reason == "FieldManagerConflict" } }

    mutating func add(object json: [UInt8]) throws(JSONError) {
        object = json
        metadata = try Value(json: Array(JSONParts.members(of: json[...])?["metadata"] ?? [])).asMap ?? ValueMap()
    }

    mutating func add(_ details: APIError.Details?) {
        causes = details?.causes ?? []
        subject = details?.kind ?? ""
    }
}

/// A request or a call of the bulk service has ended early. A ``Delivery`` decides what is sent again.
struct LostConnection: Error {
    let failure: CommandError
    /// The objects that may have reached the server.
    let sentIDs: [Int]
    /// Whether the server marks the writes that it executes. The REST API and members up to 0.5.0 do not.
    var hasMarks: Bool = true
}

extension Cluster {
    struct Write: Sendable {
        enum Action: Equatable, Sendable {
            case create, read
            case apply(force: Bool)
            /// Of the manifest's object.
            case patch(Patch)
            case delete(Deletion)
        }

        let id: Int
        let manifest: Manifest
        let action: Action
        /// Whether an earlier attempt may have taken effect.
        var isDoubtful: Bool = false
        /// Whether it may overlap with the previous write, if that is of the same kind.
        var mayOverlap: Bool = true
        /// Nil for that of the settings.
        var fieldManager: String?
    }

    /// Leaves room in a message for the other fields of a batch.
    static let objectBytesMax: Int = GRPCServer.messageBytesMax - 4096
    private static let batchObjectsMax = 100
    private static let batchBytesMax = 1024 * 1024
    /// A server that sends no result for this long has stalled. It repeats operations for 30 seconds, as long as a webhook
    /// may take.
    private static let silenceMax: Duration = .seconds(90)
    /// Within the seats that a kube-apiserver's priority levels have for one user.
    static let concurrentRequestsMax: Int = 16
    private static let metadataType: String =
        "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1,application/json"

    /// Writes different objects in their order. Only neighbors of one kind overlap.
    ///
    /// - Parameter receive: Is called with outcomes as they arrive, also before an error.
    func write(_ writes: [Write], _ settings: WriteSettings, receive: ([WriteOutcome]) -> Void) async throws {
        if settings.dryRun == .client {
            let served = try await served(writes, receive)
            return receive(served.map { WriteOutcome(id: $0.write.id, code: 200, object: $0.write.manifest.bytes) })
        }
        guard hasBulkService || !settings.isAtomic else {
            // A server that cannot be reached is reported as that.
            _ = try await resources(of: writes.map(\.manifest))
            throw CommandError(
                .usage, "--atomic needs Martlet's bulk service, which \(kubeconfig.authority) does not have")
        }
        let deliveryID: String = WriteSettings.randomID()
        var isRetry: Bool = false
        var repeated: [WriteOutcome] = []
        defer { receive(repeated) }
        var delivery = Delivery(writes, settings)
        try await delivery.send(
            by: { waiting, deliver in
                if hasBulkService { return try await writeInBulk(waiting, settings, deliveryID, deliver) }
                if exchange(&isRetry, with: true) { try await checkIsReachable() }
                try await request(waiting, settings, receive: deliver)
            },
            receive: { outcomes in
                func lacksObject(_ one: WriteOutcome) -> Bool { one.isSuccess && one.isRepetition }
                guard settings.returnsMetadata else { return receive(outcomes) }
                repeated += outcomes.filter(lacksObject)
                receive(outcomes.filter { !lacksObject($0) })
            })
        guard !repeated.isEmpty else { return }
        let manifests: [Int: Manifest] = Dictionary(uniqueKeysWithValues: writes.map { ($0.id, $0.manifest) })
        for (index, read) in try await current(repeated.compactMap { manifests[$0.id] }).enumerated()
        where read.metadata.text("uid") == repeated[index].metadata.text("uid") {
            repeated[index].object = read.object
            repeated[index].metadata = read.metadata
        }
    }

    /// Returns the writes whose kinds the server has. The others get their outcomes.
    func served(_ writes: [Write], _ receive: ([WriteOutcome]) -> Void) async throws
        -> [(write: Write, resource: APIResource)]
    {
        let resources = try await resources(of: writes.map(\.manifest))
        var served: [(write: Write, resource: APIResource)] = []
        for write in writes {
            switch resources[write.manifest.identity.ofKind] {
            case .success(let resource)?: served.append((write, resource))
            case .failure(let error)?: receive([WriteOutcome(id: write.id, code: error.code, message: error.message)])
            case nil: preconditionFailure("each kind has a result")
            }
        }
        return served
    }

    // MARK: REST

    /// A request that gets no response has an unknown outcome, so none is sent to a server that is down.
    private func checkIsReachable() async throws {
        do { _ = try await client.response(to: RESTRequest(method: "GET", target: "/version")) } catch {
            throw LostConnection(
                failure: CommandError(.unavailable, "\(kubeconfig.authority): \(error.message)"), sentIDs: [])
        }
    }

    /// Makes one attempt, with one request for each object.
    func request(_ writes: [Write], _ settings: WriteSettings, receive: ([WriteOutcome]) -> Void) async throws {
        var unsent = try await served(writes, receive)[...]
        var lost: [WriteOutcome] = []
        try await withThrowingTaskGroup(of: WriteOutcome.self) { group in
            var runningCount: Int = 0
            var runningKind: String = ""
            while true {
                while lost.isEmpty, runningCount < Self.concurrentRequestsMax, let (write, resource) = unsent.first {
                    let kind: String = write.manifest.identity.qualifiedKind
                    guard runningCount == 0 || write.action == .read || write.mayOverlap && kind == runningKind
                    else { break }
                    group.addTask { try await request(write, resource, settings) }
                    unsent.removeFirst()
                    runningKind = kind
                    runningCount += 1
                }
                guard let outcome = try await group.next() else { return }
                if outcome.code == 0 { lost.append(outcome) } else { receive([outcome]) }
                runningCount -= 1
            }
        }
        guard let first = lost.first else { return }
        let sentIDs: [Int] = settings.isDryRun ? [] : lost.map(\.id)
        throw LostConnection(failure: CommandError(.unavailable, first.message), sentIDs: sentIDs, hasMarks: false)
    }

    /// The code of the outcome is 0 if a write has got no response.
    private func request(_ write: Write, _ resource: APIResource, _ settings: WriteSettings) async throws
        -> WriteOutcome
    {
        let id: Int = write.id
        let manifest: Manifest = write.manifest
        let path: String = resource.path(
            namespace: settings.namespace(of: manifest), name: write.action == .create ? nil : manifest.identity.name)
        var query = "fieldManager=\(PercentEncoding.encode(write.fieldManager ?? settings.fieldManager))"
        query += "&fieldValidation=\(settings.fieldValidation.parameter)"
        if write.action == .apply(force: true) { query += "&force=true" }
        if settings.isDryRun { query += "&dryRun=All" }
        var request = RESTRequest(method: "PATCH", target: "\(path)?\(query)")
        request.body = manifest.bytes
        switch write.action {
        case .read: request = RESTRequest(method: "GET", target: path)
        case .apply: request.contentType = Patch.Kind.apply.rawValue
        case .create:
            request.method = "POST"
            request.contentType = (manifest.isProtobuf ? MediaType.protobuf : .json).rawValue
        case .patch(let patch):
            request.contentType = patch.kind.rawValue
            request.body = patch.body
        case .delete(let deletion):
            request = RESTRequest(method: "DELETE", target: path + (settings.isDryRun ? "?dryRun=All" : ""))
            request.contentType = MediaType.json.rawValue
            request.body = deletion.options(for: manifest, isDryRun: settings.isDryRun)
        }
        if settings.returnsMetadata, !settings.returnsObjects { request.accept = Self.metadataType }
        var outcome = WriteOutcome(id: id)
        var body: [UInt8] = []
        do throws(APIError) {
            let response: RESTResponse = try await client.response(to: request)
            outcome.code = response.status
            outcome.warnings = response.warningHeaders.flatMap(Self.warnings)
            try await response.check()
            // The connection can be used again after the end of the body.
            while let bytes = try await response.body.next() { if settings.returnsMetadata { body += bytes } }
        } catch {
            guard error.code != 0 else {
                let message: String = "\(kubeconfig.authority): \(error.message)"
                guard write.action != .read else { throw CommandError(.unavailable, message) }
                return WriteOutcome(id: id, message: message)
            }
            outcome.reason = error.reason.rawValue
            outcome.message = error.message
            outcome.add(error.details)
            outcome.inferEffect(isRepeatable: settings.isDryRun || write.action.isRepeatable(withMarks: false))
        }
        guard outcome.isSuccess, settings.returnsMetadata else { return outcome }
        do { try outcome.add(object: body) } catch { throw unreadable(path) }
        return outcome
    }

    /// Returns the texts in a header such as `299 - "unknown field \"a\""`.
    private static func warnings(in header: String) -> [String] {
        var texts: [String] = []
        var current: String?
        var isEscaped = false
        for character in header.unicodeScalars {
            if isEscaped || character != "\"" && character != "\\" {
                current?.unicodeScalars.append(character)
            } else if character == "\"" {
                if let current { texts.append(current) }
                current = current == nil ? "" : nil
            }
            isEscaped = !isEscaped && character == "\\"
        }
        return texts
    }

    // MARK: The bulk service

    private func writeInBulk(
        _ writes: [Write], _ settings: WriteSettings, _ deliveryID: String, _ receive: ([WriteOutcome]) -> Void
    ) async throws {
        // Only creates and applies have the object, from which the server takes the resource.
        var failedIDs: Set<Int> = []
        let named = try await served(writes.filter(\.action.needsResource)) { outcomes in
            failedIDs.formUnion(outcomes.map(\.id))
            receive(outcomes)
        }
        let resources: [Int: String] = Dictionary(uniqueKeysWithValues: named.map { ($0.write.id, $0.resource.name) })
        guard failedIDs.isEmpty || !settings.isAtomic else { return }
        let writes: [Write] = writes.filter { !failedIDs.contains($0.id) }
        let call: GRPCClientCall
        do { call = try await GRPCClientCall.begin("Submit", kubeconfig: kubeconfig) } catch let failure as CommandError
        {
            throw LostConnection(failure: failure, sentIDs: [])
        }
        let hasMarks: Bool = try await checkMarks(for: writes, by: call)
        let batches: [[Write]] = settings.isAtomic ? [writes] : Self.batches(of: writes)
        let sending = Task { () -> [Int] in
            var sentIDs: [Int] = []
            for batch in batches {
                sentIDs += batch.map { $0.id }
                // Reading the results throws the reason.
                let message: [UInt8] = BulkMessages.batch(batch, settings, deliveryID: deliveryID, resources: resources)
                do { try await call.send(message) } catch { return sentIDs }
            }
            await call.finish()
            return sentIDs
        }
        var failure: CommandError?
        var isLost: Bool = false
        do {
            // An atomic batch calls the webhooks of all its objects before its only result.
            while let message = try await settings.isAtomic ? call.nextMessage() : Self.nextMessage(of: call) {
                var outcomes: [WriteOutcome] = try BulkMessages.outcomes(message)
                for index in outcomes.indices where outcomes[index].isUnknown && !hasMarks {
                    outcomes[index].retryAfterSeconds = 0
                }
                receive(outcomes)
            }
        } catch let status as GRPCStatus {
            let mayBeTooLarge: Bool = settings.isAtomic && status.code == .resourceExhausted
            let remedy: String = mayBeTooLarge ? "; if the input is too large, divide it or leave out --atomic" : ""
            failure = CommandError(.unavailable, "\(status.message) (\(status.code))\(remedy)")
            isLost = status.code == .unavailable
        } catch { failure = unreadable("a batch") }
        await call.cancel()
        let sentIDs: [Int] = await sending.value
        await call.shutdown()
        guard let failure else { return }
        if isLost { throw LostConnection(failure: failure, sentIDs: sentIDs, hasMarks: hasMarks) }
        throw failure
    }

    /// Returns whether the server marks the writes that it executes. If not, it gets none that may have taken effect.
    private func checkMarks(for writes: [Write], by call: GRPCClientCall) async throws -> Bool {
        let result: Result<String?, GRPCStatus>? = await within(Self.silenceMax) {
            do throws(GRPCStatus) { return .success(try await call.metadata("martlet-creates")) } catch {
                return .failure(error)
            }
        }
        let problem: String
        switch result {
        case .success(.some): return true
        case .success(nil):
            guard writes.contains(where: \.isDoubtful) else { return false }
            problem = "the server is too old to repeat a write safely"
        case .failure(let status): problem = "\(status.message) (\(status.code))"
        case nil: problem = "the server has not responded for \(Self.silenceMax)"
        }
        await call.cancel()
        await call.shutdown()
        throw LostConnection(failure: CommandError(.unavailable, problem), sentIDs: [])
    }

    private static func nextMessage(of call: GRPCClientCall) async throws(GRPCStatus) -> [UInt8]? {
        let result: Result<[UInt8]?, GRPCStatus>? = await within(silenceMax) {
            do throws(GRPCStatus) { return .success(try await call.nextMessage()) } catch { return .failure(error) }
        }
        guard let result else { throw GRPCStatus(.unavailable, "the server has sent no result for \(silenceMax)") }
        return try result.get()
    }

    private static func batches(of writes: [Write]) -> [[Write]] {
        var batches: [[Write]] = []
        var bytes = 0
        for write in writes {
            bytes += write.manifest.bytes.count
            let isFull: Bool = batches.last?.count ?? batchObjectsMax == batchObjectsMax || bytes > batchBytesMax
            if isFull || !write.mayOverlap || (batches.last?.last?.fieldManager ?? "") != (write.fieldManager ?? "") {
                batches.append([])
                bytes = write.manifest.bytes.count
            }
            batches[batches.count - 1].append(write)
        }
        return batches
    }
}

extension Cluster.Write.Action {
    fileprivate var needsResource: Bool {
        switch self {
        case .create, .apply: false
        case .read, .patch, .delete: true
        }
    }
}

extension ObjectIdentity {
    /// The identity without the names.
    var ofKind: ObjectIdentity { ObjectIdentity(apiVersion: apiVersion, kind: kind) }

    /// The same for an object in all its API versions.
    var key: [String] { [qualifiedKind, namespace, name] }
}
