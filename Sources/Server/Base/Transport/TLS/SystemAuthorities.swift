internal import COpenSSL
import Glibc

/// The CAs that the operating system trusts, wherever its distribution keeps them. Owns its `X509_STORE *`.
///
/// OpenSSL knows the place of the distribution that it was built for, and no other.
@safe final class SystemAuthorities: @unchecked Sendable {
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

    let store: OpaquePointer

    init(files: [String], directories: [String]) {
        guard let store = unsafe X509_STORE_new() else { preconditionFailure("no memory") }
        unsafe self.store = store
        unsafe martlet_store_verify_as_go(store, 1)
        _ = files.first { add(file: $0) }
        for directory in directories {
            for name in Self.names(in: directory) { _ = add(file: "\(directory)/\(name)") }
        }
    }

    deinit { unsafe X509_STORE_free(store) }

    /// Adds the certificates of a file, except damaged ones. Returns false if it cannot be read.
    private func add(file: String) -> Bool {
        defer { ERR_clear_error() }
        guard let bio = unsafe BIO_new_file(file, "r") else { return false }
        defer { unsafe BIO_free(bio) }
        while true {
            ERR_clear_error()
            if let certificate = unsafe PEM_read_bio_X509(bio, nil, nil, nil) {
                unsafe X509_STORE_add_cert(store, certificate)
                unsafe X509_free(certificate)
                continue
            }
            let isAtEnd = Int(ERR_peek_last_error() & 0x7f_ffff) == Int(PEM_R_NO_START_LINE)
            if unsafe isAtEnd || BIO_ctrl(bio, BIO_CTRL_EOF, 0, nil) == 1 { return true }
        }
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
