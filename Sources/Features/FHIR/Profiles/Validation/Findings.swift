import CairnKit

/// Issues without repeats, and at most `Invariants.issuesMax` errors and as many others.
struct Findings {
    private(set) var errors: [Issue] = []
    private(set) var others: [Issue] = []
    private(set) var isTruncated = false

    mutating func add(_ issue: Issue) {
        if (issue.isError ? errors : others).count >= Invariants.issuesMax {
            isTruncated = true
        } else if issue.isError {
            if !errors.contains(issue) { errors.append(issue) }
        } else if issue.code == .notSupported {
            // What cannot be checked is said once, at its first place.
            if !others.contains(where: { $0.diagnostics == issue.diagnostics }) {
                others.append(issue)
            }
        } else if !others.contains(issue) {
            others.append(issue)
        }
    }

    mutating func add(_ other: Findings) {
        for issue in other.errors + other.others { add(issue) }
        if other.isTruncated { isTruncated = true }
    }
}

/// Three-valued logic: `min` is "and", and `max` is "or".
enum Verdict: Comparable {
    case no, unknown, yes

    init(_ answer: Bool?) { self = answer.map { $0 ? .yes : .no } ?? .unknown }
}
