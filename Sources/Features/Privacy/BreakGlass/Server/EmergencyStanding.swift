package import CairnKit

extension WireEmergencyState {
    /// How its review stands: what it came to, or else `awaited`, then `overdue`, as soon as the
    /// reviewers were told once more, and `escalated`, as soon as somebody above them was told.
    package func standing(atMs now: UInt64) -> String {
        guard reviewer.isEmpty else { return finding }
        let waitedMs = now - min(now, sinceMs)
        if waitedMs < BreakGlassService.reviewMs { return "awaited" }
        return waitedMs < BreakGlassService.escalationMs ? "overdue" : "escalated"
    }
}
