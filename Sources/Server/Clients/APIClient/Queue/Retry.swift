/// The pace of all work that waits for an obstacle to go.
public enum Retry {
    /// The longest pause between two attempts, so that work resumes within 15 seconds.
    public static let pauseMax: Duration = .seconds(10)
}
