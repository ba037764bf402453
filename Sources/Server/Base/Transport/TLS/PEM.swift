import PKI

extension [Certificate] {
    /// - Throws: ``TLSError/unusableIdentity(_:)`` if there is no certificate, or one is damaged.
    init(pem: [UInt8], called name: String, isChain: Bool = false) throws(TLSError) {
        do throws(PKIError) { self = try isChain ? Certificate.chain(pem: pem) : Certificate.all(pem: pem) } catch {
            throw .unusableIdentity("\(name): \(error)")
        }
        guard !isEmpty else { throw .unusableIdentity("\(name): no usable PEM certificate") }
    }
}
