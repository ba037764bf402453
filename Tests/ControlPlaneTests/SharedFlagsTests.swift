import Testing

@testable import ControlPlane

@Suite("The flags that all members need")
struct SharedFlagsTests {
    @Test(arguments: [
        ("serve --name n1 --data-dir=data --listen 10.0.0.1:6443 --peer-listen 10.0.0.1:6480", ""),
        (
            "serve --encryption-provider-config keys.yaml --join-token secret -v 4 --simulated-nodes=3 --unsafe-no-fsync",
            "--encryption-provider-config keys.yaml -v 4 --simulated-nodes=3 --unsafe-no-fsync"
        ),
        ("serve --initial-cluster n1=https://10.0.0.1:6480 --config a;b", "--config 'a;b'"),
        ("serve --advertise-address 10.0.0.1 -v 4 --advertise-address=10.0.0.1", "-v 4"),
        ("serve --config it's", #"--config 'it'\''s'"#),
    ])
    func areThoseThatSayNothingAboutOneMember(arguments: String, expected: String) {
        #expect(SharedFlags.text(of: arguments.split(separator: " ").map(String.init)) == expected)
    }
}
