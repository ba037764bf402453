import ArgumentParser
import Glibc
import GRPC
import KubeClient
import Synchronization
import Wire

struct Submit: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Create objects from files in a cluster, with its bulk service.",
        discussion: """
            Reads YAML, JSON and the output of `encode`, compressed or not. Namespaces are created first, \
            then CustomResourceDefinitions, then all other objects. Refused objects are listed with file and line.
            """)

    @Option(
        name: .customShort("f"), parsing: .upToNextOption,
        help: ArgumentHelp("Files and folders to read; - for standard input.", valueName: "file"))
    var paths: [String]
    @OptionGroup var cluster: KubeconfigOptions
    @Option(name: .shortAndLong, help: "Namespace of objects without metadata.namespace. (default: the context's)")
    var namespace: String?
    @Flag(help: "Use server-side apply, which also changes existing objects.")
    var apply = false
    @Flag(help: "Create all objects, or none if one is refused.")
    var atomic = false

    func run() async throws {
        var refused: [BulkMessages.Outcome] = []
        try await reporting {
            let objects = try paths.flatMap(ObjectFiles.read)
            guard !objects.isEmpty else {
                throw Failure(.data, "there is no object in \(paths.joined(separator: ", "))")
            }
            let kubeconfig = try await cluster.loaded()
            let submission = Submission(
                objects: try apply ? objects.map(Self.applicable) : objects, kubeconfig: kubeconfig,
                namespace: namespace ?? kubeconfig.namespace ?? "default", applies: apply, isAtomic: atomic)
            refused = try await submission.run()
            // The others of an atomic batch have no reason of their own.
            for outcome in refused where outcome.code != 424 {
                Files.say("\(objects[outcome.id].place): \(objects[outcome.id].kind): \(outcome.message)")
            }
            let done = objects.count - refused.count
            Files.say("\(done) of \(objects.count) objects \(apply ? "applied" : "created")")
        }
        if !refused.isEmpty { throw ExitCode.failure }
    }

    /// Converts protobuf to JSON, since only text can omit fields.
    private static func applicable(_ object: FileObject) throws -> FileObject {
        guard object.bytes.starts(with: Array("k8s\0".utf8)) else { return object }
        do {
            let decoded = try ObjectCodec.decode(object.bytes, .protobuf)
            return FileObject(
                place: object.place, bytes: ObjectCodec.encode(decoded.object, .json, apiVersion: decoded.apiVersion),
                apiVersion: object.apiVersion, kind: object.kind)
        } catch { throw Failure(.data, "\(object.place): \(explained(error))") }
    }
}

/// Sends objects, and again those that the server could not take yet.
private struct Submission {
    let objects: [FileObject]
    let kubeconfig: Kubeconfig
    let namespace: String
    let applies: Bool
    /// Whether all objects are one batch.
    let isAtomic: Bool

    private static let batchObjectsMax = 100
    private static let batchBytesMax = 1024 * 1024
    /// A new definition is served after a moment. Each attempt is a second after the last.
    private static let attemptsMax = 30

    /// Returns the outcomes of refused objects, in the order of the files.
    func run() async throws -> [BulkMessages.Outcome] {
        var waiting = objects.indices.sorted { (objects[$0].stage, $0) < (objects[$1].stage, $1) }
        var refused: [BulkMessages.Outcome] = []
        // What an atomic batch defines is not served before it ends.
        let hasDefinitions = !isAtomic && objects.contains { $0.stage == 1 }
        for attempt in 1...Self.attemptsMax {
            let failed = try await send(waiting)
            let later = failed.filter { outcome in
                outcome.retryAfterSeconds > 0
                    || hasDefinitions && outcome.code == 404 && objects[outcome.id].stage == 2
            }
            guard attempt < Self.attemptsMax, !later.isEmpty else {
                refused += failed
                break
            }
            if isAtomic {
                try await Task.sleep(for: .seconds(1))
                continue
            }
            waiting = later.map(\.id).sorted()
            refused += failed.filter { outcome in !later.contains { $0.id == outcome.id } }
            try await Task.sleep(for: .seconds(1))
        }
        return refused.sorted { $0.id < $1.id }
    }

    /// Sends the objects with these indices, and returns the outcomes of those that are refused.
    private func send(_ indices: [Int]) async throws -> [BulkMessages.Outcome] {
        let call = try await GRPCClientCall.begin("Submit", kubeconfig: kubeconfig)
        let progress = SubmissionProgress(total: indices.count)
        let sending = Task {
            for batch in batches(indices) {
                do { try await call.send(batch) } catch { return }  // Reading the results throws the reason.
            }
            await call.finish()
        }
        let result: Result<Void, GRPCStatus>
        do throws(GRPCStatus) {
            result = .success(try await call.forEachMessage { progress.add($0) })
        } catch { result = .failure(error) }
        await sending.value
        await call.shutdown()
        do { try result.get() } catch {
            throw Failure(
                .unavailable, "after \(progress.count) of \(indices.count) objects: \(error.message) (\(error.code))")
        }
        return progress.refused
    }

    private func batches(_ indices: [Int]) -> [[UInt8]] {
        var batches: [[UInt8]] = []
        var batch: [(id: Int, object: [UInt8])] = []
        var (bytes, stage, isFirstOfStage) = (0, indices.first.map { objects[$0].stage } ?? 0, false)
        func close() {
            guard !batch.isEmpty else { return }
            batches.append(
                BulkMessages.batch(
                    batch, namespace: namespace, applies: applies, isAtomic: isAtomic,
                    waitsForAllBefore: isFirstOfStage))
            (batch, bytes, isFirstOfStage) = ([], 0, false)
        }
        for index in indices {
            let object = objects[index]
            let isFull = batch.count == Self.batchObjectsMax || bytes + object.bytes.count > Self.batchBytesMax
            // The server refuses an atomic batch that is too large.
            if !isAtomic, object.stage != stage {
                close()
                (stage, isFirstOfStage) = (object.stage, true)
            } else if !isAtomic, isFull {
                close()
            }
            batch.append((index, object.bytes))
            bytes += object.bytes.count
        }
        close()
        return batches
    }
}

/// Collects outcomes, and shows their number on a terminal.
private final class SubmissionProgress: Sendable {
    private struct State {
        var count = 0
        var refused: [BulkMessages.Outcome] = []
        var lastShown = ContinuousClock.now
    }

    private let total: Int
    private let isTerminal = isatty(STDERR_FILENO) == 1
    private let state = Mutex(State())

    init(total: Int) { self.total = total }

    var count: Int { state.withLock { $0.count } }
    var refused: [BulkMessages.Outcome] { state.withLock { $0.refused } }

    func add(_ message: [UInt8]) {
        let outcomes: [BulkMessages.Outcome]
        do throws(FieldReader.Failure) { outcomes = try BulkMessages.outcomes(message) } catch {
            return Files.say("a response cannot be read: \(error)")
        }
        let shown = state.withLock { state -> Int? in
            state.count += outcomes.count
            state.refused += outcomes.filter { !$0.isSuccess }
            guard isTerminal, ContinuousClock.now - state.lastShown > .seconds(1) else { return nil }
            state.lastShown = .now
            return state.count
        }
        if let shown { Files.say("\(shown) of \(total) objects") }
    }
}
