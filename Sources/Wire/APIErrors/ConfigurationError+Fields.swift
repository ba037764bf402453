public import Wire

extension ConfigurationError {
    /// Joins all errors in one line.
    public init(_ errors: [FieldError]) { self.init(FieldError.aggregate(errors)) }
}
