extension ObjectAdmission {
    /// Whether a name is that of an extended resource, such as `example.com/gpu`.
    public static func isExtendedResource(_ name: String) -> Bool { ResourceChecks.isExtendedName(name) }
}
