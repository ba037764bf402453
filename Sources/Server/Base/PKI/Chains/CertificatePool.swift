internal import COpenSSL

/// Trusted certificates, and the search for a chain from one of them to a peer's certificate.
///
/// As in Go, an issuer is any certificate with the right name and key. Key identifiers only order the search, and each
/// certificate of the pool is trusted, whether it is a root, an intermediate CA or the peer's own.
package struct CertificatePool: Sendable {
    package enum Purpose: Sendable {
        case client
        /// Without a name, the caller identifies the server by its subject.
        case server(name: String?)
    }

    /// Go's limit.
    private static let signatureChecksMax: Int = 100
    private static let intermediatesMax: Int = 16

    private var bySubject: [[UInt8]: [Certificate]] = [:]

    package init(_ certificates: [Certificate]) {
        for certificate in certificates where !contains(certificate) {
            bySubject[certificate.subjectDER, default: []].append(certificate)
        }
    }

    /// Returns the seconds since 1970 in which the chain that was found is valid.
    ///
    /// - Parameter presented: The peer's certificate, and then its other ones in any order.
    @discardableResult
    package func verify(
        _ presented: [Certificate], for purpose: Purpose, nowSeconds: Int64
    ) throws(ChainProblem) -> ClosedRange<Int64> {
        defer { ERR_clear_error() }
        guard let leaf = presented.first else { throw .unknownAuthority }
        let rules = ChainRules(presented: presented, purpose: purpose, nowSeconds: nowSeconds)
        if contains(leaf) { return try rules.check([leaf]) }
        let candidates: [Certificate] = try ancestry(of: leaf, among: presented.dropFirst())
        var problem: ChainProblem = .unknownAuthority
        var checkCount: Int = 0
        // Chains grow from the trusted end, so that no time is spent on a key that a stranger has chosen.
        var unfinished: [[Certificate]] = anchors(of: candidates).reversed().map { [$0] }
        while let chain = unfinished.popLast() {
            let name: [UInt8] = chain[0].subjectDER
            for (index, child) in candidates.enumerated()
            where child.issuerDER == name && !chain.contains(where: child.hasIdentity) {
                checkCount += 1
                guard checkCount <= Self.signatureChecksMax else { throw .tooManyCandidates }
                guard child.hasSignature(of: chain[0]) else { continue }
                guard index == 0 else {
                    unfinished.append([child] + chain)
                    continue
                }
                do throws(ChainProblem) { return try rules.check([leaf] + chain) } catch {
                    if problem == .unknownAuthority { problem = error }
                }
            }
        }
        throw problem
    }

    private func contains(_ certificate: Certificate) -> Bool {
        bySubject[certificate.subjectDER]?.contains(where: certificate.isSame) ?? false
    }

    /// Returns the leaf, and then the certificates that can be above it by their names and are not in the pool.
    private func ancestry(
        of leaf: Certificate, among others: ArraySlice<Certificate>
    ) throws(ChainProblem) -> [Certificate] {
        var found: [Certificate] = [leaf]
        var next: Int = 0
        while next < found.count {
            let name: [UInt8] = found[next].issuerDER
            for other in others
            where other.subjectDER == name && !contains(other) && !found.contains(where: other.isSame) {
                guard found.count <= Self.intermediatesMax else { throw .tooManyCandidates }
                found.append(other)
            }
            next += 1
        }
        return found
    }

    /// Returns the trusted certificates that the candidates name as issuers, the likely ones first.
    private func anchors(of candidates: [Certificate]) -> [Certificate] {
        var names: Set<[UInt8]> = []
        var likely: [Certificate] = []
        var others: [Certificate] = []
        for candidate in candidates where names.insert(candidate.issuerDER).inserted {
            for anchor in bySubject[candidate.issuerDER] ?? [] {
                if candidate.hasKeyIdentifier(of: anchor) { likely.append(anchor) } else { others.append(anchor) }
            }
        }
        return likely + others
    }
}
