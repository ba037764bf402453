import Encodings
import PKI
import Wire

extension MessageType {
    /// The hash of the kind and version in which objects are stored, as kube-apiserver computes it: the first eight
    /// bytes of SHA-256, in base64. Tools that migrate stored objects compare it.
    var storageVersionHash: String {
        let version = Self.storedInV1beta1.contains("\(group)/\(kind)") ? "v1beta1" : version
        return Base64.encode(Array(SHA256.digest(Array("\(group)/\(version)/\(kind)".utf8)).prefix(8)))
    }

    /// Kinds that v1.36 still stores in an earlier version.
    private static let storedInV1beta1: Set = [
        "admissionregistration.k8s.io/MutatingAdmissionPolicy",
        "admissionregistration.k8s.io/MutatingAdmissionPolicyBinding",
        "apiextensions.k8s.io/CustomResourceDefinition",
    ]
}
