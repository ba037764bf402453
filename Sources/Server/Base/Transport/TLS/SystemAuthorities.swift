internal import COpenSSL
import Glibc
import PKI

/// The CAs that the operating system trusts, wherever its distribution keeps them.
///
/// OpenSSL knows the place of the distribution that it was built for, and no other.
struct SystemAuthorities: Sendable {
    /// The first one that can be read is used.
    ///
    /// - Source: crypto/x509/root_linux.go in Go.
    private static let files = [
        "/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem",
        "/etc/pki/tls/cacert.pem", "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", "/etc/ssl/cert.pem",
    ]
    /// All of their files are used.
    private static let directories = ["/etc/ssl/certs", "/etc/pki/tls/certs"]

    /// Read at the first use. `SSL_CERT_FILE` and `SSL_CERT_DIR` replace the usual places.
    static let shared = SystemAuthorities(
        files: variable("SSL_CERT_FILE").map { [$0] } ?? files,
        directories: variable("SSL_CERT_DIR")?.split(separator: ":").map(String.init) ?? directories)

    private static func variable(_ name: String) -> String? {
        guard let value = unsafe getenv(name), unsafe value.pointee != 0 else { return nil }
        return unsafe String(cString: value)
    }

    let pool: CertificatePool

    init(files: [String], directories: [String]) {
        var found: [Certificate] = []
        for file in files {
            guard let certificates = Self.certificates(in: file) else { continue }
            found = certificates
            break
        }
        for directory in directories {
            for name in Self.names(in: directory) { found += Self.certificates(in: "\(directory)/\(name)") ?? [] }
        }
        pool = CertificatePool(found)
    }

    /// Returns nil if the file cannot be read.
    private static func certificates(in file: String) -> [Certificate]? {
        defer { ERR_clear_error() }
        guard let bio = unsafe BIO_new_file(file, "r") else { return nil }
        defer { unsafe BIO_free(bio) }
        return unsafe Certificate.readable(from: bio)
    }

    private static func names(in directory: String) -> [String] {
        guard let stream = unsafe opendir(directory) else { return [] }
        defer { unsafe _ = closedir(stream) }
        var names: [String] = []
        while let entry = unsafe readdir(stream) {
            let name = unsafe withUnsafePointer(to: entry.pointee.d_name) { name in
                unsafe name.withMemoryRebound(to: CChar.self, capacity: 256) { unsafe String(cString: $0) }
            }
            if !name.hasPrefix(".") { names.append(name) }
        }
        return names
    }
}
