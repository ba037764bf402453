import Testing

@testable import ControlPlane

@Suite("The address at which others reach a server")
struct AdvertisedAddressTests {
    private let routes = """
        Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT
        eth1\t00000000\t010200C0\t0003\t0\t0\t0\t00000000\t0\t0\t0
        eth0\t000012AC\t00000000\t0001\t0\t0\t0\t0000FFFF\t0\t0\t0
        eth1\t000200C0\t00000000\t0001\t0\t0\t0\t00FFFFFF\t0\t0\t0
        """

    @Test(
        "is where it listens, else an address of the interface that leads out",
        arguments: [
            ("198.51.100.7", "127.0.0.1 172.18.0.2 192.0.2.9", "198.51.100.7"),
            ("0.0.0.0", "127.0.0.1 172.18.0.2 192.0.2.9", "192.0.2.9"),
            ("127.0.0.1", "127.0.0.1 ::1 172.18.0.2 192.0.2.9", "192.0.2.9"),
            ("0.0.0.0", "127.0.0.1 2001:db8::1 172.18.0.2", "172.18.0.2"),
            ("::", "::1 fe80::1 2001:db8::1", "2001:db8::1"),
            ("0.0.0.0", "127.0.0.1 ::1", nil),
        ] as [(String, String, String?)])
    func choice(host: String, addresses: String, expected: String?) {
        #expect(
            AdvertisedAddress.choose(
                host: host, addresses: addresses.split(separator: " ").map(String.init),
                routes: KernelRoute.table(routes))
                == expected)
    }
}
