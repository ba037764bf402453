/// How kubelets are reached: the flags `--kubelet-...`, as kube-apiserver has them.
package struct KubeletFiles: Sendable {
    /// The client certificate and its key, in PEM; nil for one of the cluster's CA.
    package var client: (certificatePEM: [UInt8], keyPEM: [UInt8])?
    /// The CAs of kubelets' certificates, in PEM. If empty, these are not checked.
    package var authoritiesPEM: [UInt8] = []
    /// The types of node addresses, the preferred one first.
    package var addressTypes: [String]

    package init(addressTypes: [String]) { self.addressTypes = addressTypes }
}
