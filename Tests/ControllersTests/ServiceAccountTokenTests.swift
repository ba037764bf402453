import APIClient
import FakeAPI
import Kubernetes
import Logging
import Testing
import Wire

@testable import Controllers

@Suite("The Secret of a service account")
struct ServiceAccountTokenTests {
    private let account = CoreV1.ServiceAccount {
        $0.metadata.name = "robot"
        $0.metadata.namespace = "a"
        $0.metadata.uid = "u1"
    }
    private var secret = CoreV1.Secret {
        $0.metadata.name = "robot-token"
        $0.metadata.namespace = "a"
        $0.metadata.annotations = ["kubernetes.io/service-account.name": "robot"]
    }

    private func writes(_ secret: CoreV1.Secret, _ account: CoreV1.ServiceAccount?) throws -> [Write] {
        try ServiceAccountTokenController.writes(secret, account: account, "PEM") { claims in
            guard case .map(let map) = claims, case .string(let subject)? = map["sub"] else { return "" }
            return subject
        }
    }

    @Test("gets a token, the certificates and the namespace, once")
    func filled() throws {
        guard case .update(let tree, _)? = try writes(secret, account).first,
            let filled = CoreV1.Secret(tree)
        else {
            Issue.record("nothing is filled in")
            return
        }
        let texts = filled.data.mapValues { String(decoding: $0, as: UTF8.self) }
        let expected = ["token": "system:serviceaccount:a:robot", "ca.crt": "PEM", "namespace": "a"]
        #expect(texts == expected)
        #expect(filled.metadata.annotations["kubernetes.io/service-account.uid"] == "u1")
        #expect(try writes(filled, account).isEmpty)
    }

    @Test("waits a second for an account that was sent with it")
    func beforeItsAccount() async throws {
        let time = ManualTime()
        let api = FakeAPI(time: time)
        var settings = ControllerSettings()
        settings.signToken = { _ in "a.b.c" }
        let controllers = ControllerSet(
            clients: { _ in api }, time: time, logger: Logger(label: "test"), settings: settings)
        let task = Task { await controllers.run() }
        var early = secret
        early.type = ServiceAccountTokenController.secretType
        var orphan = early
        orphan.metadata.name = "orphan"
        orphan.metadata.annotations["kubernetes.io/service-account.name"] = "nobody"
        for one in [orphan, early] { _ = try await api.create(one) }
        _ = try await api.create(account)
        #expect(await eventually { api.all(CoreV1.Secret.self).contains { $0.data["token"] != nil } })
        #expect(api.all(CoreV1.Secret.self).count == 2)
        #expect(await time.advance { api.all(CoreV1.Secret.self).map(\.metadata.name) == ["robot-token"] })
        task.cancel()
        await task.value
    }

    @Test("goes with its account")
    func deleted() throws {
        var newer = account
        newer.metadata.uid = "u2"
        var old = secret
        old.metadata.annotations["kubernetes.io/service-account.uid"] = "u1"
        for gone in [nil, newer] {
            guard case .delete? = try writes(old, gone).first else {
                Issue.record("the Secret stays")
                return
            }
        }
    }
}
