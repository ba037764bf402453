import Testing

@testable import Posix

@Suite("The memory limit of a control group")
struct ControlGroupTests {
    @Test(
        "is the lowest on the way to the root",
        arguments: [
            (
                "a service's own",
                [
                    "/proc/self/cgroup": "0::/system.slice/martlet.service\n",
                    "/sys/fs/cgroup/system.slice/martlet.service/memory.max": "2147483648\n",
                    "/sys/fs/cgroup/system.slice/memory.max": "max\n",
                ], 2_147_483_648
            ),
            (
                "a slice's",
                [
                    "/proc/self/cgroup": "0::/a/b\n", "/sys/fs/cgroup/a/b/memory.max": "max\n",
                    "/sys/fs/cgroup/a/memory.max": "1000\n",
                ], 1000
            ),
            ("a container's", ["/proc/self/cgroup": "0::/\n", "/sys/fs/cgroup/memory.max": "1000\n"], 1000),
            (
                "a container's that sees the host's path",
                ["/proc/self/cgroup": "0::/docker/1f\n", "/sys/fs/cgroup/memory.max": "1000\n"], 1000
            ),
            (
                "of the first version",
                [
                    "/proc/self/cgroup": "5:cpu,cpuacct:/x\n4:memory:/x\n0::/\n",
                    "/sys/fs/cgroup/memory/x/memory.limit_in_bytes": "1000\n",
                    "/sys/fs/cgroup/memory/memory.limit_in_bytes": "9223372036854771712\n",
                ], 1000
            ),
            ("none", ["/proc/self/cgroup": "0::/user.slice\n", "/sys/fs/cgroup/user.slice/memory.max": "max\n"], nil),
            ("none without control groups", [:], nil),
        ] as [(String, [String: String], Int?)])
    func limit(name: String, files: [String: String], expected: Int?) {
        #expect(ControlGroup.memoryBytesMax { files[$0] } == expected)
    }
}
