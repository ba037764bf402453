extension Int {
    /// `1 pod`, `2 pods`
    func counting(_ noun: String) -> String { "\(self) \(noun)\(self == 1 ? "" : "s")" }
}
