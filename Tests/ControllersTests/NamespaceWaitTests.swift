import APIClient
import FakeAPI
import Kubernetes
import Logging
import Testing
import Wire

@testable import Controllers

@Suite("A namespace that is being deleted")
struct NamespaceWaitTests {
    @Test("is left alone for five seconds")
    func grace() async throws {
        let time = ManualTime()
        let api = FakeAPI(time: time)
        api.serve(#"{"groups":[]}"#, at: "/apis")
        _ = try await api.create(
            CoreV1.Namespace {
                $0.metadata.name = "shop"
                $0.metadata.finalizers = ["example.com/kept"]
                $0.spec.finalizers = ["kubernetes"]
            })
        _ = try await api.delete(ResourceAddress(CoreV1.Namespace.messageType, name: "shop"), DeleteOptions())
        let deletedAt = try #require(api.all(CoreV1.Namespace.self).first?.metadata.deletionTimestamp)
        let controllers = ControllerSet(clients: { _ in api }, time: time, logger: Logger(label: "test"))
        let task = Task { await controllers.run([NamespaceController.name]) }
        let isFinalized = await time.advance(by: .milliseconds(1)) {
            api.all(CoreV1.Namespace.self).allSatisfy(\.spec.finalizers.isEmpty)
        }
        #expect(isFinalized && time.now - deletedAt >= .seconds(5))
        task.cancel()
        await task.value
    }

    @Test("waits without a limit for each extension API server, whatever it has served before")
    func waits() async throws {
        let time = ManualTime()
        let api = FakeAPI(time: time)
        func register(_ groups: String...) {
            let entries: [String] = groups.map { #"{"versions":[{"groupVersion":"\#($0)/v1"}]}"# }
            api.serve(#"{"groups":[\#(entries.joined(separator: ","))]}"#, at: "/apis")
        }
        func reports(_ text: String) -> Bool {
            api.all(CoreV1.Namespace.self).flatMap(\.status.conditions).contains { $0.message.contains(text) }
        }
        register("a.example.com", "b.example.com")
        api.serve(#"{"resources":[]}"#, at: "/apis/a.example.com/v1")
        _ = try await api.create(
            CoreV1.Namespace {
                $0.metadata.name = "shop"
                $0.metadata.finalizers = ["example.com/kept"]
                $0.spec.finalizers = ["kubernetes"]
            })
        _ = try await api.delete(ResourceAddress(CoreV1.Namespace.messageType, name: "shop"), DeleteOptions())
        let controllers = ControllerSet(clients: { _ in api }, time: time, logger: Logger(label: "test"))
        let task = Task { await controllers.run([NamespaceController.name]) }
        #expect(await time.advance { reports("1 failing") })

        time.advance(by: .seconds(24 * 3600))
        api.serve("unreadable", at: "/apis/a.example.com/v1")
        #expect(await time.advance { reports("2 failing") })

        register()
        #expect(await time.advance { api.all(CoreV1.Namespace.self).allSatisfy(\.spec.finalizers.isEmpty) })
        task.cancel()
        await task.value
    }
}
