import APIClient
import Kubernetes
import Testing
import Wire

@testable import Controllers

@Suite("The end of a Job")
struct JobLifeTests {
    /// Creates a Job, and lets its pod succeed.
    private func runJob(_ name: String, _ api: RealAPI, podFinalizers: [String] = []) async throws {
        _ = try await api.admin.create(
            BatchV1.Job {
                $0.metadata.name = name
                $0.metadata.namespace = "a"
                $0.spec.ttlSecondsAfterFinished = 1
                $0.spec.template.metadata.finalizers = podFinalizers
                $0.spec.template.spec.restartPolicy = "Never"
                $0.spec.template.spec.containers = [CoreV1.Container(named: "c")]
            })
        try await api.until { try await pod(api) != nil }
        let created = try #require(try await pod(api))
        try await api.change(CoreV1.Pod.self, created.metadata.name, in: "a", "status") {
            $0.status.phase = "Succeeded"
        }
    }

    private func pod(_ api: RealAPI) async throws -> CoreV1.Pod? {
        try await api.admin.list(CoreV1.Pod.self, namespace: "a").first
    }

    @Test("takes two transactions, in which each controller has its own account")
    func transactions() async throws {
        let api = try await RealAPI()
        let expected = [
            ["job-controller update jobs", "job-controller patch pods"],
            [
                "ttl-after-finished-controller delete jobs", "generic-garbage-collector delete pods",
                "generic-garbage-collector update jobs",
            ],
        ]
        try await api.withControllers {
            try await api.ensure("a")
            try await api.until { try await api.isPrepared("a") }
            // The garbage collector takes no part while it lists, or lags behind.
            for number in 1...20 where !expected.allSatisfy(api.audit.transactions.contains) {
                try await runJob("j\(number)", api)
                try await api.until { try await api.find(BatchV1.Job.self, "j\(number)", in: "a") == nil }
                #expect(try await pod(api) == nil)
            }
        }
        #expect(expected.allSatisfy(api.audit.transactions.contains), "\(api.audit.transactions)")
    }

    @Test("waits for a pod that has another finalizer")
    func finalizer() async throws {
        let api = try await RealAPI()
        try await api.withControllers {
            try await api.ensure("a")
            try await api.until { try await api.isPrepared("a") }
            try await runJob("j", api, podFinalizers: ["example.com/wait"])
            try await api.until { try await pod(api)?.metadata.isBeingDeleted == true }
            #expect(try await api.find(BatchV1.Job.self, "j", in: "a")?.metadata.finalizers == ["foregroundDeletion"])
            let name = try #require(try await pod(api)).metadata.name
            try await api.change(CoreV1.Pod.self, name, in: "a") { $0.metadata.finalizers = [] }
            try await api.until { try await api.find(BatchV1.Job.self, "j", in: "a") == nil }
        }
    }
}
