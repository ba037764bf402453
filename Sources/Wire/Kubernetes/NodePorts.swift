extension CoreV1.ServicePort {
    /// The default of `--service-node-port-range`.
    public static let standardNodePorts = 30000...32767
}
