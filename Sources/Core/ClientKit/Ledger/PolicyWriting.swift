package import Contracts
package import LedgerCore

/// Maps the labels used in policies to members. A label is the name in lower case, with each run of
/// non-alphanumeric characters as one hyphen. Ambiguous labels are dropped.
package struct MemberLabels: Sendable {
    package let ids: [String: Identifier]

    package init(_ members: [(id: Identifier, name: String)]) {
        var found: [String: [Identifier]] = [:]
        for member in members {
            guard let label = MemberLabels.label(member.name) else { continue }
            found[label, default: []].append(member.id)
        }
        ids = found.filter { $0.value.count == 1 }.compactMapValues(\.first)
    }

    /// `city-hospital` for `City Hospital`; `nil` where no letter is left.
    package static func label(_ name: String) -> String? {
        let parts = name.lowercased().utf8.split { byte in
            !(0x61...0x7a ~= byte || 0x30...0x39 ~= byte)
        }
        let label = parts.map { String(decoding: $0, as: UTF8.self) }.joined(separator: "-")
        return Name.isValid(label) ? label : nil
    }

    /// The policy with labels in place of ids; unchanged if it cannot be parsed.
    package func text(_ policy: String) -> String {
        let labels = Dictionary(
            ids.map { ($0.value, $0.key) }, uniquingKeysWith: { first, _ in first })
        return (try? SignaturePolicy(text: policy))?.text(members: labels) ?? policy
    }
}

extension SignaturePolicy {
    /// The validity, in ms, to give a signature for this policy. A signature counts as made at the
    /// end of its window, so the window must end by the next deadline.
    ///
    /// - Parameter sinceMs: the start of the proposal's window.
    package func stampLastsMs(sinceMs: UInt64, nowMs: UInt64) -> UInt64 {
        let open = deadlines(sinceMs: sinceMs).filter { $0 >= nowMs + StampBuilder.leastMs }
        return min(StampBuilder.afterMs, (open.min() ?? .max) - nowMs)
    }
}

extension Proposal {
    /// The validity, in ms, to give a signature made now so that it counts.
    package func stampLastsMs(nowMs: UInt64) -> UInt64 {
        let policy = policy.flatMap { try? SignaturePolicy(text: $0) }
        return policy?.stampLastsMs(sinceMs: sinceMs, nowMs: nowMs) ?? StampBuilder.afterMs
    }
}
