import Controllers
import Kubernetes
import Testing

@testable import ControlPlane

@Suite("The machine's networks")
struct MachineNetworksTests {
    /// - Parameter rows: Interface, destination, gateway and mask.
    private func networks(_ rows: [String]) -> MachineNetworks {
        let lines = rows.map { row in
            let words = row.split(separator: " ")
            return "\(words[0])\t\(words[1])\t\(words[2])\t0001\t0\t0\t0\t\(words[3])\t0\t0\t0\n"
        }
        return MachineNetworks(routes: KernelRoute.table("Iface\tDestination\n" + lines.joined()))
    }

    private let cloud: [String] = ["eth0 00000000 0100000A 00000000", "eth0 0000000A 00000000 00FFFFFF"]

    @Test("leave out routes to pods and wide routes of tunnels")
    func primary() {
        let others = [
            "eth0 0001F40A 0500000A 00FFFFFF", "cni0 0000F40A 00000000 00FFFFFF", "tun0 00000000 00000000 00000080",
        ]
        #expect(networks(cloud + others).primary.map(\.description) == ["10.0.0.0/24", "10.0.0.1/32"])
    }

    @Test("decide the Service CIDR of a new cluster")
    func serviceRange() {
        #expect(networks([]).freeServiceRange(pods: nil).description == "10.0.0.0/16")
        #expect(networks(cloud).freeServiceRange(pods: nil).description == "10.96.0.0/16")
        #expect(networks(cloud).freeServiceRange(pods: IPv4Range("10.64.0.0/10")).description == "172.30.0.0/16")
        let tunnel = networks(["tun0 0000000A 00000000 000000FF"])
        #expect(tunnel.freeServiceRange(pods: nil).description == "172.30.0.0/16")
    }
}
