/// The version of Kubernetes that Martlet serves.
public enum KubernetesVersion {
    public static let minor: Int = 36
    /// `1.36`
    public static let series: String = "1.\(minor)"
    /// `v1.36.0`
    public static let tag: String = "v\(series).0"
}
