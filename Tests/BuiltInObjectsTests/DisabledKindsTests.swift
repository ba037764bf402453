import APIClient
import Authentication
import InProcess
import Kubernetes
import Testing
import Wire

@Suite("A disabled kind")
struct DisabledKindsTests {
    private static let listed: [MessageType] = OptionalAPIs().resourceTypes.filter {
        $0.resource?.verbs.contains("watch") == true
    }

    /// The kinds that a component, or else the server itself, cannot list.
    private func hidden(disabling disabled: [MessageType], fromComponent: Bool = true) async throws -> [MessageType] {
        var optionalAPIs = OptionalAPIs()
        optionalAPIs.disabled = Set(disabled)
        let api = try RealAPI(optionalAPIs: optionalAPIs)
        let component = InProcessClient(server: api.server, as: UserInfo(name: "a", groups: ["system:masters"]))
        var hidden: [MessageType] = []
        for type in Self.listed {
            do {
                _ = try await (fromComponent ? component : api.client).list(ResourceAddress(type), ListOptions())
            } catch {
                hidden.append(type)
            }
        }
        withExtendedLifetime(api) {}
        return hidden
    }

    @Test("is hidden from the components in the server's process, but not from the server")
    func all() async throws {
        #expect(try await hidden(disabling: []).isEmpty)
        #expect(try await hidden(disabling: Self.listed) == Self.listed)
        #expect(try await hidden(disabling: Self.listed, fromComponent: false).isEmpty)
    }

    @Test("is still collected while another of its versions is served")
    func version() async throws {
        #expect(try await hidden(disabling: [AutoscalingV1.HorizontalPodAutoscaler.messageType]).isEmpty)
    }
}
