import Doctor

/// The page /metrics, as `martlet doctor` reads it.
func feedMetrics(_ input: [UInt8]) { _ = try? MetricsPage(input) }
