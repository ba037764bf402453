#if FAULT_INJECTION
    import Glibc

    /// `COMPONENT/KIND/NAME` or `request/RESOURCE/NAME`
    private let trapTarget: String? = unsafe getenv("MARTLET_TRAP_AT").map { unsafe String(cString: $0) }

    /// Dies as `MARTLET_TRAP_BY` says.
    private func die() {
        func recurse(_ depth: Int) -> Int { depth < 0 ? 0 : recurse(depth + 1) + 1 }
        switch unsafe getenv("MARTLET_TRAP_BY").map({ unsafe String(cString: $0) }) {
        case "overflow": _ = recurse(0)
        case "kill": kill(getpid(), SIGKILL)
        default: preconditionFailure("MARTLET_TRAP_AT")
        }
    }
#endif

extension Activity {
    /// In a debug build, traps in the component and at the object that `MARTLET_TRAP_AT` names.
    func trapIfInjected() {
        #if FAULT_INJECTION
            if let trapTarget, trapTarget == "\(component)/\(kind)/\(name)" { die() }
        #endif
    }
}

extension RequestActivity {
    /// In a debug build, traps if `MARTLET_TRAP_AT` names the current request.
    package static func trapIfInjected() {
        #if FAULT_INJECTION
            if let trapTarget, let current, trapTarget == "request/\(current.resource)/\(current.name)" { die() }
        #endif
    }
}
