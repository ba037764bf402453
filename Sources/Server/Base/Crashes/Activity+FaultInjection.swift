#if FAULT_INJECTION
    import Glibc

    /// `COMPONENT/KIND/NAME`
    private let trapTarget: String? = unsafe getenv("MARTLET_TRAP_AT").map { unsafe String(cString: $0) }
#endif

extension Activity {
    /// In a debug build, traps in the component and at the object that `MARTLET_TRAP_AT` names.
    func trapIfInjected() {
        #if FAULT_INJECTION
            if let trapTarget, trapTarget == "\(component)/\(kind)/\(name)" { preconditionFailure("MARTLET_TRAP_AT") }
        #endif
    }
}
