import Logging
import Posix
import Wire

/// An entry of the kernel's IPv4 routing table.
struct KernelRoute: Sendable {
    let interface: String
    let destination: AddressRange
    /// Nil for a route to a link.
    let gateway: IPAddress?

    /// Parses the format of /proc/net/route, which has addresses in hexadecimal, last byte first.
    static func table(_ text: String) -> [KernelRoute] {
        text.split(separator: "\n").compactMap { line in
            let fields = line.split(separator: "\t")
            guard fields.count > 7, let address = UInt32(fields[1], radix: 16),
                let gateway = UInt32(fields[2], radix: 16), let mask = UInt32(fields[7], radix: 16)
            else { return nil }
            return KernelRoute(
                interface: String(fields[0]),
                destination: AddressRange(
                    address: IPAddress(ipv4: address.byteSwapped), prefixLength: mask.nonzeroBitCount),
                gateway: gateway == 0 ? nil : IPAddress(ipv4: gateway.byteSwapped))
        }
    }

    /// Returns this machine's routes; none if they cannot be read.
    static func read() -> [KernelRoute] {
        do throws(FileError) { return table(String(decoding: try Files.read("/proc/net/route"), as: UTF8.self)) } catch
        {
            Logger(label: "serve").debug("the routes of this machine are not known: \(error)")
            return []
        }
    }
}
