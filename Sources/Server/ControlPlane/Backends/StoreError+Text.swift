import Encodings
import Glibc
import Store
import StoreCore

extension StoreError {
    /// Part of a sentence for operators.
    var text: String {
        switch self {
        case .noSpace: "the disk is full"
        case .noLeader: "no majority of the members answers"
        case .outcomeUnknown: "the member that led is gone, and it is not known whether it was done"
        case .upstream(let reason), .upstreamUnavailable(let reason): reason
        case .overloaded: "too many writes wait"
        case .closed: "the store is closed"
        case .system(let operation, let file, let code):
            "cannot \(operation) \(file): \(unsafe String(cString: strerror(code)))"
        default: "\(self)"
        }
    }
}

extension StoreDamage {
    /// Whether a member starts without a log in a running cluster. It cannot know whether it ever had one.
    var isEmptyStart: Bool {
        guard case .rejoin = remedy else { return false }
        return damage.reason == .emptyStart
    }

    /// One sentence for operators.
    var text: String {
        guard !isEmptyStart else {
            return "this member has started after the others, or has lost \(file). It joins with a new ID, and gets "
                + "the log of the others"
        }
        let found = "the log is damaged: \(file), offset \(damage.offset): \(damage.reason.text)"
        return switch remedy {
        case .rejoin:
            "\(found). This member rejoins with a new ID and gets the log of the others; the damaged one is kept "
                + "as damaged-*"
        case .none:
            "\(found). Reads of it fail, and the next start will be refused: no other members are "
                + "there, or too few, to get it from. Save what matters while it runs (kubectl get -o "
                + "yaml). Then stop it, and see what can be read: " + LogProblem.salvageCommand(for: file)
        case .anotherDisk(let exchanges):
            "\(found). This member has rejoined \(exchanges) times without a complete check that found no "
                + "damage: replace the disk, remove the member (martlet store member remove) and add a new "
                + "one with --join"
        }
    }
}

extension StoreDifference {
    /// One or two sentences for operators.
    ///
    /// - Parameter name: Returns the name of the member with a number.
    func text(name: (UInt64) -> String) -> String {
        switch self {
        case .thisMember(let revision, let sum, let majority, let successor):
            "this member holds something else than a majority of the members at revision \(revision) "
                + "(the sum is \(Hexadecimal.text(sum)), the majority's \(Hexadecimal.text(majority))), so "
                + "it stops. " + Self.remedy(successor)
        case .member(_, let name, let revision, let sum, let majority):
            "member \(name) holds something else than a majority of the members at revision "
                + "\(revision) (the sum is \(Hexadecimal.text(sum)), the majority's "
                + "\(Hexadecimal.text(majority))): it stops, and rejoins with a new ID"
        case .index(let revision):
            "the index of this member has changed by itself, at revision \(revision): check the machine's "
                + "memory. If the member differs from the others now, it stops, and rejoins with a new ID"
        case .noMajority(let revision, let sums):
            "members differ at revision \(revision), and no majority agrees: "
                + sums.map { "\(name($0.key)) \(Hexadecimal.text($0.value))" }.sorted()
                .joined(separator: ", ")
                + ". It is unknown which is right. Take a snapshot of each member, compare them "
                + "(martlet store dump), and continue with the right one: martlet store restore"
        }
    }

    private static func remedy(_ successor: UInt64?) -> String {
        successor == nil
            ? "It has rejoined too often to do so again"
            : "It rejoins with a new ID and gets the log of the others; its own is kept as damaged-*"
    }
}
